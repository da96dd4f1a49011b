/**
 * The command line of `web`: a file server and the tools around it.
 *
 * @module
 */
import { UsageError } from "../_internal/cli/command_line.ts";
import type { Command, Given, Group } from "../_internal/cli/commands.ts";
import { readCommand, runCommands } from "../_internal/cli/run_commands.ts";
import { readLog, readServerFlags, serverFlags } from "../_internal/cli/server_options.ts";
import { isJson } from "../_internal/is_json.ts";
import { messageOf } from "../_internal/message_of.ts";
import { App } from "./app.ts";
import type { Handler } from "./handler.ts";
import { http2 } from "./http2/server.ts";
import { serve } from "./server/http1.ts";
import { DEFAULT_PORT, listen, passwordGuard } from "./commands/command_listen.ts";
import { writeLine } from "../_internal/line_writer.ts";
import { logger } from "./middleware/logger.ts";
import { recovery } from "./middleware/recovery.ts";
import { staticFiles } from "./static/static.ts";

export { UsageError };

const OPTIONS = {
  ...serverFlags(DEFAULT_PORT),
  "--port <number>": "The port; 0 picks a free one. [default: 8080, or the next free one]",
  "--data <folder>": "The folder to serve. [default: .]",
  "--password-file <file>": "Require the password in this file, with any user name or as a token.",
  "--tls-cert <file>": "Serve HTTPS. The certificate and its key are read again when they change.",
  "--http3": "With a certificate, also serve HTTP/3 on the same UDP port.",
  "--echo": 'Answer POST /echo with {"received": <the body>}.',
  "--listing": "List directories that have no index.html.",
  "--dotfiles": "Serve names that start with a dot, too, but for .git and the like.",
  "--precompressed": "Send name.br or name.gz where they exist and the client takes them.",
  "--quiet": "Write no line per request.",
} as const;

/** The arguments of the command, read. */
export interface ServeArguments {
  /** The port; 0 for any. */
  port: number;
  /** Whether the port was asked for, rather than the default. */
  portIsAsked: boolean;
  /** The folder. */
  root: string;
  /** The address, or undefined for 127.0.0.1. */
  host: string | undefined;
  /** Files of the certificate and key. */
  tls: { cert: string; key: string } | undefined;
  /** Whether HTTP/3 is served too. */
  http3?: true;
  /** Whether `POST /echo` is answered. */
  echo: boolean;
  /** Whether directories are listed. */
  listing: boolean;
  /** Whether names that start with a dot are served. */
  dotfiles: boolean;
  /** Whether precompressed variants are sent. */
  precompressed: boolean;
  /** Whether no line per request is written. */
  quiet: boolean;
  /** The password that requests need, by basic authentication or as a bearer token. */
  password?: string;
  /** Set if the lines of the log are JSON. */
  logFormat?: "json";
}

/**
 * Reads the arguments after `files serve`.
 *
 * @throws {UsageError} for an unknown option, a bad port, or half of the TLS pair.
 * @throws {Error} if the file of `--password-file` cannot be read.
 */
export function parseServeArguments(args: readonly string[]): ServeArguments | "help" {
  const given = readCommand(SERVE, args);
  return typeof given === "string" ? "help" : argumentsOf(given);
}

function argumentsOf({ text, flags: { http3, ...flags } }: Given<typeof OPTIONS>): ServeArguments {
  const { port, hostname, dataDir = ".", tls, password } = readServerFlags(text, writeLine);
  if (http3 && tls === undefined) throw new UsageError("--http3 needs --tls-cert and --tls-key");
  return {
    port: port ?? DEFAULT_PORT,
    portIsAsked: port !== undefined,
    root: dataDir,
    host: hostname,
    tls: tls && { cert: tls.certFile, key: tls.keyFile },
    ...http3 && { http3 },
    ...password && { password },
    ...text["log-format"] === "json" && { logFormat: "json" },
    ...flags,
  };
}

/**
 * The handler that the command serves: a folder, `POST /echo` if asked for, and a log line a request.
 *
 * @param log Takes each line, such as
 * `[2025-01-10 14:32:01] 127.0.0.1:52341 - GET /index.html - 200 - 2ms`.
 */
export function createServeHandler(
  options: Pick<
    ServeArguments,
    "root" | "echo" | "listing" | "dotfiles" | "precompressed" | "quiet" | "password" | "logFormat"
  >,
  log: (line: string) => void = writeLine,
): Handler {
  const app = new App();
  const destination = options.logFormat ? { log: readLog("json", log) } : { write: log };
  if (!options.quiet) app.use(logger(destination));
  app.use(recovery());
  if (options.password !== undefined) {
    const refuse = passwordGuard(options.password);
    app.use((c, next) => refuse(c.req) ?? next());
  }
  const { root, listing, dotfiles, precompressed } = options;
  const files = staticFiles({ root, listing, dotfiles, precompressed });
  if (options.echo) {
    app.post("/echo", async (c) => {
      const body = await c.req.text();
      // The JSON goes back as it came, so that no number loses digits on the way.
      const received = isJson(body) ? body.trim() : JSON.stringify(body);
      return c.body(`{"received": ${received}}\n`, 200, { "content-type": "application/json" });
    });
  }
  app.notFound((c) => c.text("HTTP/1.1 404 Not Found\n", 404));
  app.all("/*", files);
  return app.fetch;
}

/** Serves until a signal stops it. */
async function serveFolder(options: ServeArguments): Promise<void> {
  try {
    if (!Deno.statSync(options.root).isDirectory) {
      throw new Error(`"${options.root}" is not a folder`);
    }
    const handler = createServeHandler(options);
    const quic = options.http3 && { http3: (await import("./http3/server.ts")).http3() };
    const logging = options.logFormat && { log: readLog("json", writeLine) };
    const server = await listen(
      options,
      "127.0.0.1",
      (address) =>
        serve({
          ...address,
          ...quic,
          ...logging,
          signals: true,
          http2: http2(),
          lazyRequests: true,
        }, handler),
    );
    console.log(`Listening on ${server.url}, with the files in ${options.root}`);
    await server.finished;
  } catch (error) {
    const message = messageOf(error);
    throw new Error(`Cannot serve "${options.root}": ${message}`, { cause: error });
  }
}

const SERVE: Command<void, typeof OPTIONS> = {
  summary: "Serve a folder over HTTP/1.1 and HTTP/2.",
  options: OPTIONS,
  details: "Permissions: --allow-net --allow-read; --unstable-net for --http3",
  examples: ["--data public --listing"],
  run: (given) => serveFolder(argumentsOf(given)),
};

/**
 * The table of the commands.
 *
 * @ignore
 */
export const COMMANDS: Group<void> = {
  name: "web",
  summary: "Crawl a site, and try a rate limiter.",
  commands: {
    files: { name: "files", summary: "Serve a folder over HTTP.", commands: { serve: SERVE } },
    proxy: {
      name: "proxy",
      summary: "Run a reverse proxy and load balancer.",
      load: async () => {
        const { SERVE } = await import("./proxy/internal.ts");
        return { commands: { serve: SERVE }, fallback: "serve" };
      },
    },
    crawl: {
      summary: "Crawl a site within its robots.txt, and save its pages as JSON.",
      load: async () => (await import("./crawler/internal.ts")).CRAWL,
    },
    limit: {
      summary: "Send requests to a rate limiter, and wait whenever one is denied.",
      load: async () => (await import("./rate_limit/limit_command.ts")).LIMIT,
    },
  },
};

/** Runs the command line as this process's program, and returns the exit code. */
export function runProgram(args: readonly string[]): Promise<number> {
  return runCommands(COMMANDS, args, undefined);
}

if (import.meta.main) Deno.exit(await runProgram(Deno.args));
