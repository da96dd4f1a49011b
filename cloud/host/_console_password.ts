/**
 * The password that a project makes up for its console. It is kept in the project's data folder, so
 * that bookmarks and a browser's saved login go on working:
 *
 *     console.json    {"version":1,"password":"…"}
 */
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { replaceContents } from "../../_internal/disk/replace_contents.ts";
import { throwIfDenial } from "../../_internal/permissions.ts";

const FILE = "console.json";
const VERSION = 1;
const PASSWORD_BYTES = 12;

/** Returns nothing if the file is missing or damaged, since a new password does as well. */
function read(path: string): string | undefined {
  try {
    const { version, password } = JSON.parse(readFileSync(path, "utf8"));
    const isUsable = version === VERSION && typeof password === "string" &&
      /^\w{24,}$/.test(password);
    return isUsable ? password : undefined;
  } catch (error) {
    throwIfDenial(error);
    return undefined;
  }
}

/** Returns the password of earlier starts, or else makes one up and stores it. */
export function madeUpPassword(dataDir: string): string {
  const path = join(dataDir, FILE);
  const known = read(path);
  if (known !== undefined) return known;

  const password = crypto.getRandomValues(new Uint8Array(PASSWORD_BYTES)).toHex();
  try {
    replaceContents(path, `${JSON.stringify({ version: VERSION, password })}\n`);
  } catch {
    // On a full disk the console is needed most. The password then lasts until the stack ends.
  }
  return password;
}
