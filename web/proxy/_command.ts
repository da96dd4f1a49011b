/** The command `proxy`. */
import process from "node:process";
import { messageOf } from "../../_internal/message_of.ts";
import { systemClock } from "../../_internal/time.ts";
import {
  readDuration,
  readNumber,
  readSize,
  UsageError,
} from "../../_internal/cli/command_line.ts";
import type { Command, Given } from "../../_internal/cli/commands.ts";
import {
  readServerFlags,
  serverFlags,
  type ServerSettings,
} from "../../_internal/cli/server_options.ts";
import { absolutePath, onStopSignal } from "../../_internal/platform.ts";
import { DEFAULT_PORT } from "../commands/internal.ts";
import { type Handler, pathOf } from "../internal.ts";
import { DEFAULT_HTTP1_LIMITS, type ServeConnectionOptions } from "../server/internal.ts";
import { http2 } from "../http2/mod.ts";
import { DEFAULT_HTTP_CLIENT_LIMITS } from "../http_client/internal.ts";
import { type Log, logEntry } from "../../_internal/log.ts";
import { accessLogEntry, formatAccessLog } from "../middleware/internal.ts";
import { type ProxyConfig, readConfig } from "./_config.ts";
import { statusOf } from "./_metrics.ts";
import { ProxyServer } from "./_server.ts";
import type { ReverseProxyOptions } from "./options.ts";
import { linesWritten, writeLine } from "../../_internal/line_writer.ts";

const { "--data <folder>": _, ...SERVER_FLAGS } = serverFlags(DEFAULT_PORT);
const OPTIONS = {
  "--upstream <server>...":
    'host:port, http://, https://, h2c://, h2:// or unix:PATH, with an optional ",weight=3".',
  "--balance <strategy>":
    "round-robin, weighted, least-connections, power-of-two, consistent-hash or sticky. " +
    "[default: round-robin]",
  "--config <file>": "Sites, certificates and routes as JSON; options given here override it. " +
    "SIGHUP reads it again and drops no request.",
  "--check": "Check the configuration, its certificates and its folders, and exit.",
  ...SERVER_FLAGS,
  "--port <number>": "The port; 0 picks a free one. [default: 8080, or the next free one]",
  "--password-file <file>":
    "Require the password in this file, with any user name or as a token. Upstreams receive it.",
  "--http3": "With HTTPS, also serve HTTP/3 on the same UDP port.",
  "--health-check <path>": "Ask each upstream for this path every 5 s.",
  "--health-host <name>": "The Host of those requests. [default: the upstream's]",
  "--preserve-path": "Pass paths on as clients wrote them, not normalised.",
  "--retries <number>": "Further upstreams to try where that is safe. [default: 2]",
  "--timeout <duration>": "Longest wait for a response, or for more of a body. [default: 60s]",
  "--max-body <size>": "Largest body of a request. [default: 100M]",
  "--cache <size>": "Cache responses in this much memory, such as 64M.",
  "--trusted-proxy <range>...": "Trust X-Forwarded-* from this address.",
  "--quiet": "Write no line per request.",
} as const;

type Flags = Given<typeof OPTIONS>;

/** The file's configuration, with the command line's options over it. */
function configOf(given: Flags, { port, hostname, tls }: ServerSettings): ProxyConfig {
  const { config: path } = given.text;
  const file = path === undefined ? { proxy: {}, sites: [], listen: {} } : readConfig(path);
  return {
    ...file,
    proxy: withFlags(file.proxy, given),
    listen: {
      ...file.listen,
      ...port !== undefined && { port },
      ...hostname && { hostname },
    },
    defaultCertificate: tls &&
      { certFile: absolutePath(tls.certFile), keyFile: absolutePath(tls.keyFile) },
  };
}

/** A wrong option is a usage error; a file that cannot be read is a failure. */
function checkedConfig(given: Flags, settings: ServerSettings): ProxyConfig {
  try {
    const config = configOf(given, settings);
    ProxyServer.check(config, given.flags.http3);
    return config;
  } catch (cause) {
    const isWrong = cause instanceof TypeError || cause instanceof RangeError;
    throw isWrong ? new UsageError(cause.message, { cause }) : cause;
  }
}

function withFlags(file: ReverseProxyOptions, { text, lists, flags }: Flags): ReverseProxyOptions {
  const options = { ...file };
  const upstreams = lists.upstream.map((each) => each.split(",weight="))
    .map(([url, weight]) => ({ url: url!, weight: Number(weight ?? 1) }));
  const timeoutMs = readDuration("timeout", text.timeout);
  if (upstreams.length > 0) options.upstreams = upstreams;
  if (lists["trusted-proxy"].length > 0) options.trustedProxies = lists["trusted-proxy"];
  if (text.balance) options.balance = text.balance as never;
  if (text.retries) options.retries = readNumber("retries", text.retries)!;
  if (text["health-check"]) {
    options.healthCheck = { ...options.healthCheck, path: text["health-check"] };
  }
  if (text["health-host"] !== undefined) {
    if (!options.healthCheck) throw new UsageError("--health-host needs --health-check.");
    options.healthCheck = { ...options.healthCheck, host: text["health-host"] };
  }
  if (flags["preserve-path"]) options.preservePath = true;
  if (text.cache) {
    options.cache = { ...options.cache as object, maxBytes: readSize("cache", text.cache)! };
  }
  if (timeoutMs !== undefined) {
    options.limits = { ...options.limits, headTimeoutMs: timeoutMs, bodyTimeoutMs: timeoutMs };
  }
  return options;
}

function serveOptions({ text }: Flags): ServeConnectionOptions {
  const limits = {
    bodyBytes: readSize("max-body", text["max-body"]) ?? DEFAULT_HTTP1_LIMITS.bodyBytes,
    bodyTimeoutMs: readDuration("timeout", text.timeout) ??
      DEFAULT_HTTP_CLIENT_LIMITS.bodyTimeoutMs,
  };
  return { limits, http2: http2({ limits }) };
}

/** Without an `App`, which would unpack compressed requests on their way. */
function withAccessLog(handler: Handler, jsonLog: Log | undefined): Handler {
  return async (request, info) => {
    const [time, startMs] = [new Date(systemClock.now()), systemClock.monotonic()];
    const response = await handler(request, info);
    const entry = {
      time,
      remoteAddr: info.remoteAddr,
      method: request.method,
      path: pathOf(request.url),
      status: statusOf(response),
      durationMs: systemClock.monotonic() - startMs,
    };
    if (jsonLog) jsonLog(accessLogEntry(entry));
    else writeLine(formatAccessLog(entry));
    return response;
  };
}

async function reload(server: ProxyServer, given: Flags, settings: ServerSettings): Promise<void> {
  const { log } = settings;
  try {
    await server.reload(() => configOf(given, settings));
    log(logEntry("info", "configuration reloaded", {}));
  } catch (error) {
    log(logEntry("error", `configuration kept: ${messageOf(error)}`, {}));
  }
}

async function run(given: Flags): Promise<number> {
  if (given.text.config === undefined && given.lists.upstream.length === 0) {
    throw new UsageError("Nothing to forward to: give --upstream or --config.");
  }
  const settings = readServerFlags(given.text, writeLine);
  const config = checkedConfig(given, settings);
  const serving = serveOptions(given);
  const limits = {
    bodyBytes: serving.limits!.bodyBytes!,
    bodyTimeoutMs: serving.limits!.bodyTimeoutMs!,
  };
  const http3 = given.flags.http3 && (await import("../http3/mod.ts")).http3({ limits });
  if (given.flags.check) {
    console.log("The configuration is valid.");
    return 0;
  }
  const { log, password } = settings;
  const jsonLog = given.text["log-format"] === "json" ? log : undefined;
  const server = await ProxyServer.start(config, {
    log,
    password,
    serveOptions: serving,
    ...http3 && { http3 },
    ...!given.flags.quiet && { wrap: (handler) => withAccessLog(handler, jsonLog) },
  });
  const stopped = Promise.withResolvers<string>();
  using _signals = onStopSignal(stopped.resolve);
  // As with nginx, it reloads in a terminal and under nohup too.
  if (Deno.build.os !== "windows") process.on("SIGHUP", () => reload(server, given, settings));
  const { main, http, admin } = server.urls;
  console.log(`Proxy listening on ${main} (pid ${Deno.pid})`);
  if (http !== undefined) console.log(`Plain HTTP on ${http}`);
  if (admin !== undefined) console.log(`Metrics and purging on ${admin}`);
  await stopped.promise;
  await server.close();
  await linesWritten();
  return 0;
}

export const SERVE: Command<void, typeof OPTIONS> = {
  summary: "Forward requests to other servers: a reverse proxy and load balancer.",
  options: OPTIONS,
  refuses: { data: `the proxy stores only certificates, in the "folder" of "acme" in --config` },
  details: `Permissions: --allow-net --allow-read; --allow-write for ACME and Unix sockets;
--unstable-net for --http3`,
  examples: ["--upstream 127.0.0.1:9001 --upstream 127.0.0.1:9002", "--config proxy.json"],
  run,
};
