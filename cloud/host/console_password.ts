/**
 * The password that a stack makes up for its console. It is kept in the stack's data folder, so
 * that bookmarks and a browser's saved login go on working:
 *
 *     console.json    {"version":1,"password":"…"}
 */
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { replaceContents } from "../../_internal/disk/replace_contents.ts";
import { throwIfDenial } from "../../_internal/permissions.ts";
import { OPEN_HINT } from "../services/console/definition.ts";
import type { Endpoint } from "../stack/service.ts";

const FILE = "console.json";
const VERSION = 1;
const PASSWORD_BYTES = 12;
/** The user in the URL. The console takes any. */
const USER = "admin";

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

/** Puts a password into a URL of the console. */
export function urlWithLogin(url: string, password: string): string {
  return url.replace("//", `//${USER}:${encodeURIComponent(password)}@`);
}

/** Adds a password that was made up to an endpoint, if the console at `consoleUrl` serves it. */
export function endpointWithLogin(
  endpoint: Endpoint,
  consoleUrl: string | undefined,
  password: string | undefined,
): Endpoint {
  const { url, command } = endpoint;
  if (consoleUrl === undefined || password === undefined || !url.startsWith(consoleUrl)) {
    return endpoint;
  }

  const loginUrl = urlWithLogin(url, password);
  if (command === undefined) return { ...endpoint, loginUrl, hint: OPEN_HINT };
  const withLogin = command.replace(`curl -u ${USER}`, "curl").replace(url, () => loginUrl);
  return { ...endpoint, loginUrl, command: withLogin };
}
