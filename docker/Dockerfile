# The static binary and CA certificates. `make image` builds it from these, kindred.conf and an empty directory.
FROM scratch
COPY kindred /kindred
# For TLS to object stores and to a Redis that is followed.
COPY ca-certificates.crt /etc/ssl/certs/ca-certificates.crt
COPY kindred.conf /etc/kindred/kindred.conf
# Nothing in an empty image can change an owner later, and a volume inherits the owner of its mount point.
COPY --chown=65532:65532 data /data
USER 65532:65532
VOLUME /data
# The default configuration file, so that arguments can be just additional directives.
ENV KINDRED_CONFIG=/etc/kindred/kindred.conf
# Clients, clients of a Redis Cluster, health and metrics, peers, gossip.
EXPOSE 6379 7379 9379 16379 17379/tcp 17379/udp
# It finds the ports that the node was started with.
HEALTHCHECK --interval=5s --timeout=3s --start-period=15s --retries=3 CMD ["/kindred", "health"]
ENTRYPOINT ["/kindred", "serve"]
