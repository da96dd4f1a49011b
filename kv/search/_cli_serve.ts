/** The command `serve`. */
import {
  readArguments,
  readNumber,
  readPort,
  readSize,
  UsageError,
} from "../../_internal/cli/command_line.ts";
import { type CommandContext, errorLog, readText } from "./_cli_common.ts";
import { DEFAULT_SEARCH_HTTP_LIMITS } from "./http/limits.ts";
import { SearchServer } from "./http/server.ts";

/** The flag of each limit: `maxBodyBytes` is `--max-body-bytes`. */
export const LIMIT_FLAGS: ReadonlyMap<string, string> = new Map(
  [...Object.keys(DEFAULT_SEARCH_HTTP_LIMITS), "maxConnections"]
    .map((name) => [name.replace(/[A-Z]/g, "-$&").toLowerCase(), name]),
);
const TEXT_FLAGS =
  "port hostname data password-file api-key-file tls-cert tls-key external-url node-number".split(
    " ",
  );

function readSecret(path: string): string {
  const secret = readText(path).trim();
  if (secret === "") throw new Error(`Cannot use ${path}: it is empty`);
  return secret;
}

function limitsOf(text: Record<string, string | undefined>): Record<string, number> {
  return Object.fromEntries([...LIMIT_FLAGS].flatMap(([flag, name]) => {
    const value = (name.endsWith("Bytes") ? readSize : readNumber)(flag, text[flag]);
    if (value === 0) throw new UsageError(`--${flag} must be above 0.`);
    return value === undefined ? [] : [[name, value]];
  }));
}

export async function serve(args: readonly string[], context: CommandContext) {
  const read = readArguments(args, {
    text: [...TEXT_FLAGS, ...LIMIT_FLAGS.keys()],
    lists: ["allow-origin", "node"],
    words: [0, 0],
  });
  if (typeof read === "string") return read;
  const { text, lists } = read;
  const { "tls-cert": certFile, "tls-key": keyFile } = text;
  if (!certFile !== !keyFile) throw new UsageError("--tls-cert and --tls-key go together.");
  if (lists.node.length > 0 !== (text["node-number"] !== undefined)) {
    throw new UsageError("--node and --node-number go together.");
  }
  await using server = await SearchServer.start({
    port: readPort("port", text.port),
    hostname: text.hostname,
    ...text.data && { dataDir: text.data },
    ...text["password-file"] && { password: readSecret(text["password-file"]) },
    ...text["api-key-file"] && { apiKey: readSecret(text["api-key-file"]) },
    tls: certFile && keyFile ? { certFile, keyFile } : undefined,
    externalUrl: text["external-url"],
    allowedOrigins: lists["allow-origin"],
    nodes: lists.node.length > 0 ? lists.node : undefined,
    node: readNumber("node-number", text["node-number"], 0, lists.node.length - 1),
    limits: limitsOf(text),
    log: errorLog(context),
    signal: context.signal,
  });
  context.print(
    `Listening on ${server.url}, with the data in ${text.data ?? "memory; give --data to keep it"}`,
  );
  await server.finished;
  return 0;
}
