/** The command `serve`. */
import { readNumber, UsageError } from "../../_internal/cli/command_line.ts";
import { type Command, command } from "../../_internal/cli/commands.ts";
import {
  limitFlags,
  readLimitFlags,
  readSecretFile,
  readServerFlags,
  serverFlags,
} from "../../_internal/cli/server_options.ts";
import { SEARCH_VERSION_RULE } from "../common/versions.ts";
import type { CommandContext } from "./_cli_common.ts";
import { DEFAULT_SEARCH_HTTP_LIMITS } from "./http/limits.ts";
import { SearchServer } from "./http/server.ts";

const LIMITS = [...Object.keys(DEFAULT_SEARCH_HTTP_LIMITS), "maxConnections"];

export const SERVE: Command<CommandContext> = command({
  summary: "Serve Elasticsearch's HTTP API.",
  options: {
    ...serverFlags(9_200),
    "--data <folder>": "A folder with a folder for each index. [default: in memory]",
    "--elasticsearch-version <version>":
      "Answer as Elasticsearch 7, 8 or 9, or as OpenSearch 2 or 3.",
    "--api-key-file <file>": "Require the API key in this file.",
    "--external-url <url>": "The URL at which users reach the server.",
    "--allow-origin <origin>...": "A site whose pages may use the API.",
    "--node <url>...": "Each of the servers that share the indexes, in the same order for all.",
    "--node-number <number>": "This server's place among them, from 0.",
    "--threads <number>": "The most threads that search. [default: the cores, up to 8]",
    ...limitFlags(LIMITS),
  },
  examples: ["--data indexes --password-file password"],
  async run({ text, lists }, context) {
    if (lists.node.length > 0 !== (text["node-number"] !== undefined)) {
      throw new UsageError("--node and --node-number go together.");
    }
    const version = text["elasticsearch-version"];
    if (version !== undefined && !SEARCH_VERSION_RULE.test(version)) {
      throw new UsageError(
        `--elasticsearch-version needs ${SEARCH_VERSION_RULE.expected}, not "${version}".`,
      );
    }
    await using server = await SearchServer.start({
      ...readServerFlags(text, context.error),
      ...text["api-key-file"] && { token: readSecretFile(text["api-key-file"]) },
      version,
      externalUrl: text["external-url"],
      allowedOrigins: lists["allow-origin"],
      nodes: lists.node.length > 0 ? lists.node : undefined,
      node: readNumber("node-number", text["node-number"], 0, lists.node.length - 1),
      threads: readNumber("threads", text.threads, 1, 256),
      limits: readLimitFlags(LIMITS, text, "ms"),
      signal: context.signal,
    });
    context.print(
      `Listening on ${server.url}, with the data in ${
        text.data ?? "memory; give --data to keep it"
      }`,
    );
    await server.finished;
  },
});
