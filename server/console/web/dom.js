// h and svg build elements from text, never from markup. A page is rebuilt on every change, and patch applies the
// differences to the DOM, which preserves focus, selection and typed input.

/** @typedef {Node | string | number | null | undefined | false | Child[]} Child */
/** @typedef {Record<string, any>} Props */

const handlers = ["onclick", "onsubmit", "oninput", "onchange", "onkeydown", "onclose", "ontoggle"];

/**
 * Flattens children into DOM nodes.
 * @param {Child[]} children
 * @returns {Node[]}
 */
function nodesOf(children) {
  return children.flatMap((child) => {
    if (Array.isArray(child)) return nodesOf(child);
    if (child === null || child === undefined || child === false) return [];
    return [child instanceof Node ? child : document.createTextNode(String(child))];
  });
}

/**
 * @param {Element} el
 * @param {Props | null} props
 * @param {Child[]} children
 */
function fill(el, props, children) {
  for (const [name, value] of Object.entries(props ?? {})) {
    if (value === null || value === undefined || value === false) continue;
    if (handlers.includes(name)) /** @type {any} */ (el)[name] = value;
    else el.setAttribute(name, value === true ? "" : String(value));
  }
  el.append(...nodesOf(children));
}

/**
 * @template {keyof HTMLElementTagNameMap} T
 * @param {T} tag
 * @param {Props | null} [props]
 * @param {...Child} children
 * @returns {HTMLElementTagNameMap[T]}
 */
export function h(tag, props = null, ...children) {
  const el = document.createElement(tag);
  fill(el, props, children);
  return el;
}

/**
 * @param {string} tag
 * @param {Props | null} [props]
 * @param {...Child} children
 * @returns {SVGElement}
 */
export function svg(tag, props = null, ...children) {
  const el = document.createElementNS("http://www.w3.org/2000/svg", tag);
  fill(el, props, children);
  return el;
}

/** @param {Node} node */
const keyOf = (node) => (node instanceof Element ? node.getAttribute("data-key") : null);

/**
 * Whether old can be patched into next.
 * @param {Node} old
 * @param {Node} next
 */
const alike = (old, next) => old.nodeName === next.nodeName && keyOf(old) === keyOf(next);

/**
 * @param {Element} old
 * @param {Element} next
 */
function patchElement(old, next) {
  for (const { name } of [...old.attributes]) {
    // Keep a <details> open if the user opened it.
    if (!next.hasAttribute(name) && name !== "open") old.removeAttribute(name);
  }
  for (const { name, value } of [...next.attributes]) {
    if (old.getAttribute(name) !== value) old.setAttribute(name, value);
  }
  for (const name of handlers) /** @type {any} */ (old)[name] = /** @type {any} */ (next)[name];
  patch(old, [...next.childNodes]);
}

/**
 * Updates an element's children in place.
 * @param {Element} parent
 * @param {Child[]} wanted
 */
export function patch(parent, wanted) {
  let at = parent.firstChild;
  for (const node of nodesOf(wanted)) {
    let old = at;
    if (old && !alike(old, node) && keyOf(node) !== null) {
      while (old && !alike(old, node)) old = old.nextSibling;
    }
    if (!old || !alike(old, node)) {
      parent.insertBefore(node, at);
      continue;
    }
    if (old !== at) parent.insertBefore(old, at);
    else at = at.nextSibling;
    if (old instanceof Element) patchElement(old, /** @type {Element} */ (node));
    else if (old.nodeValue !== node.nodeValue) old.nodeValue = node.nodeValue;
  }
  while (at) {
    const gone = at;
    at = at.nextSibling;
    gone.remove();
  }
}
