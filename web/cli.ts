/**
 * The command line of `web`: a file server and the tools around it.
 *
 * @module
 */
import {
  didYouMean,
  readArguments,
  runCommand,
  UsageError,
  VERSION,
} from "../_internal/cli/command_line.ts";
import { commandName } from "../_internal/cli/command_name.ts";
import { App } from "./app.ts";
import { crawlCommand } from "./crawler/_command.ts";
import type { Handler } from "./handler.ts";
import { http2 } from "./http2/server.ts";
import { serve } from "./server/http1.ts";
import { listen, readListening } from "./_command_listen.ts";
import { limitCommand } from "./rate_limit/_limit_command.ts";
import { writeLine } from "../_internal/line_writer.ts";
import { describeReach, networkAddresses } from "./_exposure_notice.ts";
import { logger } from "./middleware/logger.ts";
import { proxyCommand } from "./proxy/_command.ts";
import { recovery } from "./middleware/recovery.ts";
import { staticFiles } from "./static/static.ts";

export { UsageError };

const USAGE = `Serve a folder over HTTP/1.1 and HTTP/2.

Usage:
  ${commandName("web", "serve")} [--port 8080] [--root .] [--host 0.0.0.0] [options]

Options:
  --port <number>     Port to listen on; 0 for any. A default port that is taken moves to the
                      next free one.                                        [default: 8080]
  --root <folder>     Folder that is served.                                [default: .]
  --host <address>    Address to listen on.                                 [default: all]
  --tls-cert <file>   Certificate chain in PEM form; with --tls-key, serves HTTPS. Both are read
                      again when they change.
  --tls-key <file>    Private key in PEM form.
  --http3             With a certificate, also serve HTTP/3 on the same UDP port.
  --echo              Answer POST /echo with {"received": <the body>}.
  --listing           List directories that have no index.html.
  --dotfiles          Serve names that start with a dot, too, but for .git and the like.
  --precompressed     Send name.br or name.gz where they exist and the client takes them.
  --quiet             Write no line per request.
  --help              Show this.

Permissions: --allow-net --allow-read; --unstable-net for --http3
`;

/** The arguments of the command, read. */
export interface ServeArguments {
  /** The port; 0 for any. */
  port: number;
  /** Whether the port was asked for, rather than the default. */
  portIsAsked: boolean;
  /** The folder. */
  root: string;
  /** The address, or undefined for all. */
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
}

/**
 * Reads the arguments after `serve`.
 *
 * @throws {UsageError} for an unknown option, a bad port, or half of the TLS pair.
 */
export function parseServeArguments(args: readonly string[]): ServeArguments | "help" {
  const parsed = readArguments(args, {
    text: ["port", "root", "host", "tls-cert", "tls-key"],
    flags: ["http3", "echo", "listing", "dotfiles", "precompressed", "quiet"],
    words: [0, 0],
  });
  if (typeof parsed === "string") return "help";
  const { text, flags: { http3, ...flags } } = parsed;
  if (http3 && text["tls-cert"] === undefined) {
    throw new UsageError("--http3 needs --tls-cert and --tls-key");
  }
  return {
    ...readListening(text),
    ...http3 && { http3 },
    root: text.root ?? ".",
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
    "root" | "echo" | "listing" | "dotfiles" | "precompressed" | "quiet"
  >,
  log: (line: string) => void = writeLine,
): Handler {
  const app = new App();
  if (!options.quiet) app.use(logger({ write: log }));
  app.use(recovery());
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

function isJson(text: string): boolean {
  try {
    JSON.parse(text);
    return true;
  } catch {
    return false;
  }
}

async function serveCommand(args: readonly string[]): Promise<number> {
  const options = parseServeArguments(args);
  if (options === "help") {
    console.log(USAGE);
    return 0;
  }
  try {
    if (!Deno.statSync(options.root).isDirectory) {
      throw new Error(`"${options.root}" is not a folder`);
    }
    const handler = createServeHandler(options);
    const quic = options.http3 && { http3: (await import("./http3/server.ts")).http3() };
    const server = await listen(
      options,
      "0.0.0.0",
      (address) => serve({ ...address, ...quic, signals: true, http2: http2() }, handler),
    );
    console.log(`Server listening on ${options.host ?? ""}:${server.addr.port}`);
    if (options.host === undefined) {
      console.log(describeReach(server.url, networkAddresses(), options));
    }
    await server.finished;
    return 0;
  } catch (error) {
    const message = error instanceof Error ? error.message : String(error);
    throw new Error(`Cannot serve "${options.root}": ${message}`, { cause: error });
  }
}

const COMMANDS = [
  { name: "serve", summary: "Serve a folder over HTTP.", run: serveCommand },
  { name: "proxy", summary: "Forward requests to other servers.", run: proxyCommand },
  { name: "crawl", summary: "Crawl a site, and save its pages as JSON.", run: crawlCommand },
  { name: "limit", summary: "Try a rate limiter.", run: limitCommand },
];

const OVERVIEW = `Usage: ${commandName("web")} <command> [options]

Commands:
${COMMANDS.map(({ name, summary }) => `  ${name.padEnd(8)}${summary}`).join("\n")}

<command> --help shows its options and permissions.
`;

async function main([word, ...args]: readonly string[]): Promise<number> {
  const names = COMMANDS.map(({ name }) => name);
  if (word === undefined) throw new UsageError(`A command is missing: ${names.join(", ")}`);
  if (/^(?:--help|-h|help|--version)$/.test(word)) {
    console.log(word === "--version" ? VERSION : OVERVIEW);
    return 0;
  }
  const command = COMMANDS.find(({ name }) => name === word);
  if (command !== undefined) return await command.run(args);
  throw new UsageError(`Unknown command "${word}".${didYouMean(word, names)}`);
}

/** Runs the command line as this process's program, and returns the exit code. */
export function runProgram(args: readonly string[]): Promise<number> {
  return runCommand(() => main(args));
}

if (import.meta.main) Deno.exit(await runProgram(Deno.args));
