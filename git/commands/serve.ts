/**
 * `serve`: hosts the repositories below a folder over smart HTTP. Not one of git's commands.
 *
 * @module
 */
import { importOutsideContext } from "../../_internal/async_context.ts";
import { UsageError } from "../../_internal/cli/command_line.ts";
import type { Command, Given } from "../../_internal/cli/commands.ts";
import { runCommands } from "../../_internal/cli/run_commands.ts";
import { readServerFlags, serverFlags } from "../../_internal/cli/server_options.ts";
import { messageOf } from "../../_internal/message_of.ts";
import { refuseLiteralSecrets } from "../../_internal/net/literal_secret.ts";
import { isLoopback } from "../../_internal/net/address.ts";
import { isPortTaken, startOnFreePort } from "../../_internal/net/free_port.ts";
import { Secrets } from "../../_internal/net/secret.ts";
import { type Arrival, SiteGuard } from "../../_internal/net/site_guard.ts";
import { decodeText as decodeFileText } from "../../_internal/decode_text.ts";
import { onStopSignal } from "../../_internal/platform.ts";
import { type ByteString, decodeText, encodeText, fromByteString } from "../_bytes.ts";
import { accessRules } from "../transport/access_rules.ts";
import { createGitHost, type HostAccess } from "../transport/host.ts";
import { listHostedHooks } from "../transport/hosted_hooks.ts";
import type { Cli } from "./cli.ts";

const DEFAULT_PORT = 3000;
const MAX_NAMED_HOOKS = 20;
/** A push is one request: as large as the host's own limit on a body. */
const MAX_BODY_BYTES = 2 ** 30;

const OPTIONS = {
  ...serverFlags(DEFAULT_PORT),
  "--port <number>": "The port; 0 picks a free one. [default: 3000, or the next free one]",
  "--data <folder>": "The folder of the repositories, which is required.",
  "--password-file <file>": "Require the password in this file, with any user name.",
  "--auth <file>": "Grant access by the rules in this file, in place of one password.",
  "--read-only": "Refuse pushes.",
  "--no-hooks": "Run no hooks, and ignore the system's and the user's Git settings.",
} as const;

export const SERVE: Command<Cli, typeof OPTIONS> = {
  summary: "Host the repositories below a folder: plain git clones from it and pushes to it.",
  options: OPTIONS,
  details: `A push to a repository that is not there makes it, unless --read-only is given.
With a --host other than loopback, pushes need --auth or --password-file.
A push runs the repository's hooks, such as pre-receive. They are listed at the start.

Each line of the --auth file grants access; everything else is refused:
    <user> <password or token> read|write <repository pattern>...
    *      -                   read|write <repository pattern>...

Permissions: --allow-net --allow-read --allow-write --allow-env, and --allow-run for hooks`,
  examples: ["--data repositories --auth access.txt"],
  run: host,
};

/** `git serve` */
export function run(cli: Cli, args: ByteString[]): Promise<number> {
  return runCommands({ ...SERVE, name: "git serve" }, args.map(decodeText), cli, {
    print: (text) => cli.out(encodeText(`${text}\n`)),
    error: (line) => cli.err(encodeText(`${line}\n`)),
  });
}

/** Whether anybody on another machine would be let in. Such a host takes no pushes. */
export function isOpenToNetwork(
  hostname: string,
  { auth, password }: { auth?: string | undefined; password?: string | undefined },
): boolean {
  return !auth && password === undefined && !isLoopback(hostname);
}

function rulesOf(
  cli: Cli,
  auth: string | undefined,
  password: string | undefined,
): (access: HostAccess) => boolean | "challenge" {
  if (auth !== undefined) {
    return accessRules(decodeFileText(fromByteString(cli.readArgument(encodeText(auth))), auth));
  }
  refuseLiteralSecrets("the Git host", { password });
  const secrets = new Secrets(password);
  return ({ request }) =>
    secrets.authenticate(request.headers.get("authorization")) !== undefined || "challenge";
}

/** Names the hooks that pushes will run, since another host may have left them behind. */
async function nameHooks(root: string, signal: AbortSignal): Promise<void> {
  const paths = await listHostedHooks(root, signal).catch((error) => {
    console.error(`Cannot list the hooks: ${messageOf(error)}`);
    return [];
  });
  if (paths.length === 0) return;

  const shown = paths.slice(0, MAX_NAMED_HOOKS);
  if (paths.length > shown.length) shown.push(`and ${paths.length - shown.length} more`);
  console.error(["Pushes run these hooks, unless you pass --no-hooks:", ...shown].join("\n  "));
}

async function host({ text, flags }: Given<typeof OPTIONS>, cli: Cli): Promise<void> {
  const { auth } = text;
  if (auth && text["password-file"]) {
    throw new UsageError("Give --auth or --password-file, not both.");
  }
  const { dataDir: root, password, port, hostname = "127.0.0.1", ...common } = readServerFlags(
    text,
    console.error,
  );
  if (root === undefined) throw new UsageError("--data needs the folder of the repositories.");
  const isOpen = isOpenToNetwork(hostname, { auth, password });
  const readOnly = flags["read-only"] || isOpen;
  const hooks = !flags["no-hooks"];
  const rules = rulesOf(cli, auth, password);
  const stopping = new AbortController();
  const handler = createGitHost({
    signal: stopping.signal,
    root,
    create: !readOnly,
    maxBodySize: MAX_BODY_BYTES,
    list: true,
    hooks,
    authorize: (access) => !(access.write && readOnly) && rules(access),
  });
  const guard = new SiteGuard({ hostname, hasSecret: password !== undefined });
  // Git is not a browser, and reaches the host under any name, also through a proxy.
  const guarded = (request: Request, info: Arrival) => {
    const isBrowser = request.headers.get("user-agent")?.startsWith("Mozilla/");
    return (isBrowser ? guard.refuse(request, info) : undefined) ?? handler(request);
  };

  // Loaded here, so that the library, which can run every command, does not download an HTTP
  // server.
  const { serve } = await importOutsideContext(() => import("../../web/server/mod.ts"));
  const server = await startOnFreePort(
    port ?? DEFAULT_PORT,
    (port) =>
      serve({
        ...common,
        fixedAddress: true,
        port,
        hostname,
        limits: { bodyBytes: MAX_BODY_BYTES },
        lazyRequests: true,
      }, guarded),
    {
      tries: port === undefined ? undefined : 1,
      onTaken: (taken) => console.error(`Port ${taken} is taken, trying ${taken + 1}`),
    },
  ).catch((cause) => {
    if (!isPortTaken(cause)) throw cause;
    throw new Error(`${cause.message}; choose another with --port`, { cause });
  });
  using _signals = onStopSignal(() => void server.close());
  if (isOpen && !flags["read-only"]) {
    console.log(`Read-only: on ${hostname}, pushes need --auth or --password-file.`);
  }
  console.log(`Hosting ${root} on ${server.url}/`);
  console.log(`git clone ${server.url}/<repository>`);
  const naming = hooks && !readOnly ? nameHooks(root, stopping.signal) : undefined;
  await server.finished;
  stopping.abort();
  await naming;
}
