/** The settings that give a server logins. */
import { readFileSync } from "node:fs";
import { decodeText } from "../../_internal/decode_text.ts";
import type { Settings } from "../stack/definition.ts";

export const LOGIN_SETTINGS: readonly string[] = ["password", "secretKey", "users", "inboxUsers"];

const REDIS_LOGIN_FLAG = /^--(?:user|aclfile|requirepass)$/i;
const REDIS_LOGIN_LINE = /^[ \t]*(?:user|aclfile|include|requirepass(?!\s+""))\s/im;
const DEFINED_USER = /"users"\s*:\s*\[\s*\{/;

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
