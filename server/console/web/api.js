// The console's API: commands that run as the logged-in user.

/** @typedef {string | number | null | Failure | any[]} Reply */
/** @typedef {{ error: string }} Failure */
/** @typedef {{ node?: string, db?: number, timeout?: number, commands: (string | number)[][] }} Ask */
/** @typedef {{ replies: Reply[], error?: undefined } | { error: string, replies?: undefined }} Answer */
/** @typedef {{ user: string, open: boolean, mode: string }} Session */

/** Thrown when the node that serves the page does not respond. */
export class Unreachable extends Error {}
/** Thrown when the session has ended. */
export class LoggedOut extends Error {}

/**
 * @param {string} method
 * @param {string} route
 * @param {any} [body]
 * @param {number} [timeout] milliseconds
 */
async function request(method, route, body, timeout = 15_000) {
  let answer;
  try {
    answer = await fetch(`/console/${route}`, {
      method,
      headers: { "Kindred-Console": "1", "Content-Type": "application/json" },
      body: body === undefined ? null : JSON.stringify(body),
      signal: AbortSignal.timeout(timeout),
    });
  } catch {
    throw new Unreachable("This node is not responding.");
  }
  if (answer.status === 204) return null;
  const said = await answer.json().catch(() => ({ error: `The node responded with status ${answer.status}.` }));
  if (answer.status === 401 && route !== "session") throw new LoggedOut(said.error);
  if (!answer.ok) throw new Error(said.error);
  return said;
}

/**
 * Returns the session; its user is empty if nobody is logged in.
 * @returns {Promise<Session>}
 */
export const session = () => request("GET", "session");

/**
 * @param {string} user
 * @param {string} password
 * @returns {Promise<Session>}
 */
export const login = (user, password) => request("POST", "session", { user, password });

export const logout = () => request("DELETE", "session");

/**
 * Runs commands on several nodes in parallel.
 * @param {Ask[]} asks
 * @returns {Promise<Answer[]>}
 */
export async function ask(asks) {
  const wanted = asks.map((a) => ({ ...a, commands: a.commands.map((args) => args.map(String)) }));
  return (await request("POST", "run", { asks: wanted })).answers;
}

/**
 * Runs one command. An error reply is thrown.
 * @param {(string | number)[]} command
 * @param {{ node?: string, db?: number }} [at]
 * @returns {Promise<any>}
 */
export async function run(command, at = {}) {
  const [answer] = await ask([{ ...at, commands: [command] }]);
  if (answer.error !== undefined) throw new Error(answer.error);
  const [reply] = /** @type {Reply[]} */ (answer.replies);
  if (failed(reply)) throw new Error(reply.error);
  return reply;
}

/**
 * Whether the user may run commands.
 * @param {(string | number)[][]} commands
 * @returns {Promise<boolean[]>}
 */
export const may = async (...commands) =>
  (await request("POST", "may", { commands: commands.map((args) => args.map(String)) })).may;

/**
 * Calls one of the demo's routes.
 * @param {string} route
 * @param {any} [body]
 */
export const demo = (route, body = {}) => request("POST", `demo/${route}`, body);

/**
 * @param {Reply | undefined} reply
 * @returns {reply is Failure}
 */
export const failed = (reply) => typeof reply === "object" && reply !== null && !Array.isArray(reply);

/**
 * Converts a reply of alternating names and values to an object.
 * @param {any} reply
 * @returns {Record<string, any>}
 */
export function pairs(reply) {
  /** @type {Record<string, any>} */
  const out = Object.create(null);
  for (let i = 0; Array.isArray(reply) && i + 1 < reply.length; i += 2) out[reply[i]] = reply[i + 1];
  return out;
}

/**
 * The fields of INFO by name.
 * @param {any} text
 * @returns {Record<string, string>}
 */
export function info(text) {
  /** @type {Record<string, string>} */
  const out = Object.create(null);
  for (const line of String(text).split("\r\n")) {
    const colon = line.indexOf(":");
    if (colon > 0) out[line.slice(0, colon)] = line.slice(colon + 1);
  }
  return out;
}
