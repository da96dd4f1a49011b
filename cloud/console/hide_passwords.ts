/** Keeps the passwords of services off the console's pages. */
import type { Endpoint, ServiceContext } from "../stack/service.ts";

export const HIDDEN_PASSWORD = "PASSWORD";

/** The places of a password in addresses, commands and hints. The defaults are spared. */
const PASSWORDS = [
  /(?<=:\/\/[^:@/\s]*:)(?!\$GROUNDWORK_PASSWORD@|(?<=postgres:\/\/[^:]*:)postgres@)[^@/\s]+(?=@)/g,
  /(?<=^redis-cli .*? -a ).*/s,
  /(?<=^DENO_KV_ACCESS_TOKEN=)(?!groundwork |"\$GROUNDWORK_PASSWORD")\S+/,
  /(?<=the token is ")(?!groundwork"$).*(?="$)/,
];

/** Replaces the password in an endpoint's address, command or hint with a placeholder. */
export function hidePasswords(text: string): string {
  return PASSWORDS.reduce((rest, pattern) => rest.replace(pattern, HIDDEN_PASSWORD), text);
}

/** Returns an endpoint as the console may show it: with its password only behind a login. */
export function shownEndpoint({ access }: ServiceContext, endpoint: Endpoint): Endpoint {
  if (access?.password !== undefined) return endpoint;

  const shown = { ...endpoint };
  for (const field of ["url", "loginUrl", "command", "hint"] as const) {
    const text = endpoint[field];
    if (text !== undefined) shown[field] = hidePasswords(text);
  }
  return shown;
}
