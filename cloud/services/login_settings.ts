/** The settings that give a server logins. */
import { readFileSync } from "node:fs";
import { decodeText } from "../../_internal/decode_text.ts";
import { refuseLiteralSecrets } from "../../_internal/net/literal_secret.ts";
import type { Settings } from "../stack/definition.ts";

const LOGIN_SETTINGS: readonly string[] = ["password", "secretKey", "users", "inboxUsers"];

const REDIS_LOGIN_FLAG = /^--(?:user|aclfile|requirepass)$/i;
const REDIS_LOGIN_LINE = /^[ \t]*(?:user|aclfile|include|requirepass(?!\s+""))\s/im;
const DEFINED_USER = /"users"\s*:\s*\[\s*\{/;

/**
 * Checks the secrets in our own files, flags and options. An image's are any text, as they are there.
 *
 * @throws {TypeError} For one without a value, and for a hash or a variable.
 */
export function checkSecrets(owner: string, settings: Settings | undefined): void {
  for (const name of [...LOGIN_SETTINGS, "localSecret"]) {
    const secret = settings?.[name];
    if (secret === null) {
      throw new TypeError(
        `Cannot use "${name}" of ${owner}: it has no value. Give one, or leave it out`,
      );
    }
    refuseLiteralSecrets(owner, { [name]: secret });
  }
}

function mayHave(path: unknown, pattern: RegExp): boolean {
  if (typeof path !== "string") return false;
  try {
    return pattern.test(decodeText(readFileSync(path), path));
  } catch {
    // The server may still have the users of a file that is gone.
    return true;
  }
}

/** Whether the settings of a service, or the files that they name, give it a password. */
export function choosesLogin(kind: string, settings: Settings): boolean {
  if (settings["trust"]) return false;
  if (LOGIN_SETTINGS.some((name) => name in settings)) return true;
  if (kind === "broker") return mayHave(settings["definitions"], DEFINED_USER);
  if (kind !== "redis") return false;

  const args = settings["args"] as readonly string[] | undefined ?? [];
  return args.some((arg) => REDIS_LOGIN_FLAG.test(arg)) ||
    mayHave(settings["config"], REDIS_LOGIN_LINE);
}
