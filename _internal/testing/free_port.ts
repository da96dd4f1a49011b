import { appendFileSync, existsSync, readFileSync } from "node:fs";
import { setting } from "./settings.ts";

/**
 * Nothing else picks from this range. The platform's ports begin at 12,400, and systems give those
 * from 32,768 on to outgoing connections and to listeners that ask for any.
 */
const FIRST_PORT = 10_100;
const PORT_COUNT = 2_300;
/** A server whose port is taken may try the next ones, so neighbours are not given out together. */
const STRIDE = 37;

let lastTurn = Math.floor(Math.random() * PORT_COUNT);

/**
 * Returns a number that this process has not had. With `GROUNDWORK_PORT_TURNS`, no other has had it
 * either: each appends a line to that file, and the line's number is its turn.
 */
function nextTurn(): number {
  const path = setting("GROUNDWORK_PORT_TURNS");
  if (path === undefined || !existsSync(path)) return ++lastTurn;

  const ticket = crypto.randomUUID();
  appendFileSync(path, `${ticket}\n`);
  return readFileSync(path, "utf8").split("\n").indexOf(ticket);
}

/**
 * Returns a free port for a program that cannot choose one itself. Other tests cannot take it before
 * that program listens, as they could take one that the system has chosen.
 */
export function freePort(): number {
  for (let tries = 0; tries < PORT_COUNT; tries++) {
    const port = FIRST_PORT + (nextTurn() * STRIDE) % PORT_COUNT;
    try {
      Deno.listen({ hostname: "127.0.0.1", port }).close();
      return port;
    } catch (error) {
      if (!(error instanceof Deno.errors.AddrInUse)) throw error;
    }
  }
  throw new Error(`Cannot find a free port: all ${PORT_COUNT} from ${FIRST_PORT} on are in use`);
}
