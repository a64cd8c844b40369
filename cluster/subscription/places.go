package subscription

// places are the topics of a subscriber, with its place among the subscribers of each. Most have few, which are looked through.
type places struct {
	list []place
	many map[*Topic]int32 // where each is in list, when there are more than fewPlaces
}

type place struct {
	topic *Topic
	at    int32 // among the topic's subscribers
}

const fewPlaces = 8

// find is where a topic is in the list, -1 when it is not.
func (p *places) find(topic *Topic) int {
	if p.many != nil {
		if i, ok := p.many[topic]; ok {
			return int(i)
		}
		return -1
	}
	for i := range p.list {
		if p.list[i].topic == topic {
			return i
		}
	}
	return -1
}

func (p *places) add(topic *Topic, at int) {
	p.list = append(p.list, place{topic, int32(at)})
	if p.many != nil {
		p.many[topic] = int32(len(p.list) - 1)
		return
	}
	if len(p.list) > fewPlaces {
		p.many = make(map[*Topic]int32, 2*fewPlaces)
		for i := range p.list {
			p.many[p.list[i].topic] = int32(i)
		}
	}
}

// remove takes entry i out of the list, and returns the place that it had.
func (p *places) remove(i int) (at int) {
	gone, end := p.list[i], len(p.list)-1
	p.list[i] = p.list[end]
	p.list[end] = place{}
	p.list = p.list[:end]
	if p.many != nil {
		delete(p.many, gone.topic)
		if i < end {
			p.many[p.list[i].topic] = int32(i)
		}
	}
	if end == 0 {
		*p = places{}
	}
	return int(gone.at)
}

// move notes another place among the subscribers of a topic.
func (p *places) move(topic *Topic, at int) { p.list[p.find(topic)].at = int32(at) }
