/** Tells a test run of the logins that have never worked. Tools try one to learn whether their database exists. */
import type { Buffer } from "node:buffer";
import { type Login, notePassword, tellRun } from "../../drivers/refusals.ts";
import { POSTGRES } from "./definition.ts";
import { HEADER_BYTES, typeOf } from "./_messages.ts";

/** A startup message begins with its length and the protocol's version. */
const PARAMETERS_OFFSET = 8;
const MAX_LOGINS = 1_000;
const WRONG_PASSWORD = "28P01";
/** By their SQLSTATEs. A server that asks for passwords does not reveal whether a role exists. */
const FAILURES: Readonly<Record<string, "unknownDatabase" | "refusedRole">> = {
  "3D000": "unknownDatabase",
  "28000": "refusedRole",
  [WRONG_PASSWORD]: "refusedRole",
};

/** Whether each login on this thread has ever worked. */
const hasWorked = new Map<string, boolean>();

function readLogin(startup: Buffer): Login {
  const words = startup.toString("utf8", PARAMETERS_OFFSET).split("\0");
  const valueOf = (name: string) => words.find((_, at) => at % 2 === 1 && words[at - 1] === name);
  const user = valueOf("user") ?? "";
  return { user, database: valueOf("database") || user };
}

/** Takes the message that ends a login: BackendKeyData or ErrorResponse. */
export function noteLogin(startup: Buffer, response: Buffer): void {
  const login = readLogin(startup);
  const isAdmitted = typeOf(response) === "K";
  const fields = isAdmitted ? [] : response.toString("latin1", HEADER_BYTES).split("\0");
  const code = fields.find((field) => field.startsWith("C"))?.slice(1) ?? "";
  if (isAdmitted || code === WRONG_PASSWORD) notePassword(POSTGRES, login.user, isAdmitted);

  const key = `${login.user}\0${login.database}`;
  const earlier = hasWorked.get(key);
  if (earlier || (earlier === undefined && hasWorked.size >= MAX_LOGINS)) return;

  hasWorked.set(key, isAdmitted);
  if (isAdmitted) {
    if (earlier === false) tellRun({ type: "admitted", ...login });
    return;
  }

  const type = FAILURES[code];
  if (type !== undefined) tellRun({ type, ...login });
}
