// Keys and values are bytes. Here they are strings in which each character is one byte, as the server sends them. What
// people see and type is text: UTF-8 as it reads, and anything else escaped as redis-cli does.

// Without ignoreBOM the decoder would drop a leading byte order mark.
const decoder = new TextDecoder("utf-8", { fatal: true, ignoreBOM: true });
const encoder = new TextEncoder();

/** @param {string} bytes */
function toArray(bytes) {
  const out = new Uint8Array(bytes.length);
  for (let i = 0; i < bytes.length; i++) out[i] = bytes.charCodeAt(i);
  return out;
}

/** @param {Uint8Array} array */
function fromArray(array) {
  const parts = [];
  for (let i = 0; i < array.length; i += 8192) parts.push(String.fromCharCode(...array.subarray(i, i + 8192)));
  return parts.join("");
}

// Control and formatting characters, which could make one key look like another.
const unseen = /[\p{Cc}\p{Cf}\p{Cs}\p{Co}\p{Cn}\u2028\u2029]/u;
const unseenInLines = /[^\P{Cc}\n\t]|[\p{Cf}\p{Cs}\p{Co}\p{Cn}\u2028\u2029]/u;

/**
 * Decodes bytes as UTF-8, or returns null if they are not safely printable.
 * @param {string} bytes
 * @param {boolean} [lines] newlines and tabs may be in it
 * @returns {string | null}
 */
export function textOf(bytes, lines) {
  try {
    const text = decoder.decode(toArray(bytes));
    return (lines ? unseenInLines : unseen).test(text.replaceAll("\u200d", "")) ? null : text;
  } catch {
    return null;
  }
}

const escapes = new Map([
  ["\\", "\\\\"],
  ['"', '\\"'],
  ["\n", "\\n"],
  ["\r", "\\r"],
  ["\t", "\\t"],
  ["\x07", "\\a"],
  ["\b", "\\b"],
]);

/**
 * Bytes between quotation marks, as redis-cli prints them and reads them again.
 * @param {string} bytes
 */
export function quoted(bytes) {
  /** @param {string} c */
  const escaped = (c) => escapes.get(c) ?? `\\x${c.charCodeAt(0).toString(16).padStart(2, "0")}`;
  return `"${bytes.replace(/[\\"]|[^ -~]/g, escaped)}"`;
}

/** Matches input that is a quoted byte string. */
const marked = /^"([^"\\]|\\.)*"$/s;

/**
 * Formats bytes so that bytesOf parses them back.
 * @param {string} bytes
 * @param {boolean} [lines]
 */
export function shown(bytes, lines) {
  const text = textOf(bytes, lines);
  return text === null || marked.test(text) ? quoted(bytes) : text;
}

const unescapes = new Map([
  ["n", "\n"],
  ["r", "\r"],
  ["t", "\t"],
  ["a", "\x07"],
  ["b", "\b"],
]);

/**
 * Parses input: plain text, or a quoted byte string in redis-cli's syntax.
 * @param {string} typed
 */
export function bytesOf(typed) {
  if (!marked.test(typed)) return fromArray(encoder.encode(typed));
  return fromArray(encoder.encode(typed.slice(1, -1))).replace(/\\(x[0-9a-fA-F]{2}|.)/gs, (_, code) =>
    code.length === 3 ? String.fromCharCode(parseInt(code.slice(1), 16)) : (unescapes.get(code) ?? code),
  );
}
