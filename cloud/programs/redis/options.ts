/** The command line of redis-cli. Its options are whole words, and end at the first other word. */
import type { Process } from "../_process.ts";
import { Failure, Unsupported } from "../errors.ts";

// deno-fmt-ignore
const WITH_VALUE = [
  "-h", "-p", "-s", "-a", "--pass", "--user", "-n", "-r", "-i", "-d", "-D", "-t", "--pattern",
  "--count", "--eval", "--pipe-timeout", "--cacert", "--cert", "--key", "--sni",
] as const;
// deno-fmt-ignore
const FLAGS = [
  "-x", "-e", "-c", "-2", "-3", "-4", "--raw", "--no-raw", "--csv", "--pipe", "--scan",
  "--no-auth-warning", "-v", "--version", "--tls", "--insecure",
] as const;

type Name = typeof WITH_VALUE[number] | typeof FLAGS[number];

export interface RedisOptions {
  readonly given: Partial<Record<Name, string>>;
  readonly command: readonly string[];
}

function readUrl(text: string): RedisOptions["given"] {
  if (!/^(?:redis|valkey)s?:\/\//.test(text) || !URL.canParse(text)) {
    throw new Failure("Invalid URI scheme");
  }
  const { hostname, port, username, password, pathname } = new URL(text);
  // A login without a colon is a password.
  const hasUser = /^\w+:\/\/[^@]*:[^@]*@/.test(text);
  const secret = hasUser ? password : username;
  return {
    ...hostname && { "-h": hostname.replace(/^\[|\]$/g, "") },
    ...port && { "-p": port },
    .../^(?:redis|valkey)s:/.test(text) && { "--tls": "" },
    ...hasUser && { "--user": decodeURIComponent(username) },
    ...secret && { "-a": decodeURIComponent(secret) },
    ...pathname.length > 1 && { "-n": pathname.slice(1) },
  };
}

export function readRedisOptions(
  { name: program, args }: Pick<Process, "name" | "args">,
): RedisOptions {
  const given: RedisOptions["given"] = {};
  const rest = [...args];
  while (rest[0]?.startsWith("-")) {
    const word = rest.shift()!;
    const flag = FLAGS.find((name) => name === word);
    const option = WITH_VALUE.find((name) => name === word);
    if (flag !== undefined) given[flag] = "";
    else if (option === undefined && word !== "-u") throw new Unsupported(`${program} ${word}`);
    else if (rest.length === 0) {
      throw new Failure(`Unrecognized option or bad number of args for: '${word}'`);
    } else if (option === undefined) Object.assign(given, readUrl(rest.shift()!));
    else given[option === "--pass" ? "-a" : option] = rest.shift()!;
  }
  return { given, command: rest };
}
