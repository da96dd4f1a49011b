/**
 * The command line of the S3 server: serves a folder, checks it and repairs it.
 *
 * @module
 */
import { printable, readChoice, UsageError } from "../../_internal/cli/command_line.ts";
import { command, type Given, type Group } from "../../_internal/cli/commands.ts";
import { runCommands } from "../../_internal/cli/run_commands.ts";
import {
  limitFlags,
  readLimitFlags,
  readServerFlags,
  serverFlags,
} from "../../_internal/cli/server_options.ts";
import { logEntry } from "../../_internal/log.ts";
import { isLoopback } from "../../_internal/net/address.ts";
import { withStopSignal } from "../../_internal/platform.ts";
import { repairFolder, verifyClosedFolder } from "./_folder.ts";
import { DEFAULT_S3_LIMITS, FLAVOR_NAMES } from "./options.ts";
import { DEFAULT_PORT, S3Server } from "./server.ts";

/** The surroundings of a command. */
export interface CommandContext {
  /** Writes a line to standard output. */
  print(line: string): void;
  /** Writes a line to standard error. */
  error(line: string): void;
  /** Stops the command. */
  readonly signal: AbortSignal;
}

const LIMITS = Object.keys(DEFAULT_S3_LIMITS);
const SERVE_OPTIONS = {
  ...serverFlags(DEFAULT_PORT),
  "--password-file <file>": "Require signatures by the secret access key in this file.",
  "--access-key <id>": "The access key ID that goes with it. [default: minioadmin]",
  "--region <name>": "The region of new buckets. [default: us-east-1]",
  "--domain <name>...": "A further name of the server; BUCKET.NAME is a bucket's address.",
  "--allow-origin <origin>...": "A site whose pages may use buckets without CORS rules.",
  "--flavor <name>": "Follow the rules of amazon, minio, localstack, s3mock or rustfs.",
  "--existing-bucket <answer>": "accept or refuse the creation of a bucket that exists.",
} as const;
const FOLDER_OPTIONS = {
  "--data <folder>": "The data folder, which no server may have open.",
} as const;

async function serve(
  { text, lists }: Given<typeof SERVE_OPTIONS>,
  context: CommandContext,
): Promise<void> {
  const common = readServerFlags(text, context.error);
  if (text["access-key"] !== undefined && common.password === undefined) {
    throw new UsageError("--access-key needs --password-file, with the secret access key.");
  }

  await using server = await S3Server.start({
    ...common,
    accessKey: text["access-key"],
    region: text.region,
    domains: lists.domain,
    allowedOrigins: lists["allow-origin"],
    flavor: readChoice("flavor", text.flavor, FLAVOR_NAMES),
    existingBucket: readChoice("existing-bucket", text["existing-bucket"], ["accept", "refuse"]),
    limits: readLimitFlags(LIMITS, text),
    signal: context.signal,
  });

  if (common.dataDir === undefined) {
    common.log(logEntry("info", "the objects are in memory; give --data to keep them", {}));
  }
  if (common.password === undefined) {
    const message = "any credentials give full access; see --password-file";
    common.log(logEntry(isLoopback(server.hostname) ? "info" : "warn", message, {}));
  }
  context.print(`Listening on ${server.url}`);
  await server.finished;
}

function folderOf({ text }: Given<typeof FOLDER_OPTIONS>): string {
  if (text.data === undefined) throw new UsageError("--data is required.");
  return text.data;
}

async function verify(
  given: Given<typeof FOLDER_OPTIONS>,
  context: CommandContext,
): Promise<number> {
  const faults = await verifyClosedFolder(folderOf(given));
  for (const fault of faults) context.error(fault);
  if (faults.length > 0) return 1;
  context.print("All objects are whole.");
  return 0;
}

async function repair(given: Given<typeof FOLDER_OPTIONS>, context: CommandContext): Promise<void> {
  const losses = await repairFolder(folderOf(given));
  for (const loss of losses) context.print(loss);
  context.print(losses.length === 0 ? "Nothing was given up." : 'See the folders named "lost".');
}

/**
 * The table of the commands.
 *
 * @ignore
 */
export const COMMANDS: Group<CommandContext> = {
  name: "s3",
  summary: "Store objects with the API of Amazon S3.",
  commands: {
    serve: command({
      summary: "Run the server.",
      options: { ...SERVE_OPTIONS, ...limitFlags(LIMITS) },
      examples: ["--data objects", "--data objects --access-key app --password-file secret"],
      run: serve,
    }),
    verify: command({
      summary: "Read all objects of a folder, and compare them with their checksums.",
      options: FOLDER_OPTIONS,
      examples: ["--data objects"],
      run: verify,
    }),
    repair: command({
      summary: "Keep the objects of a damaged folder that are whole, and set the rest aside.",
      options: FOLDER_OPTIONS,
      examples: ["--data objects"],
      run: repair,
    }),
  },
  details: "Permissions: --allow-net, --allow-read and --allow-write.",
};

/** Runs a command line, and returns the exit code: 0, 1 for a failure, 2 for wrong arguments. */
export function main(args: readonly string[], context: CommandContext): Promise<number> {
  return runCommands(COMMANDS, args, context, context);
}

/** Runs the command line as this process's program, and returns the exit code. */
export function runProgram(args: readonly string[]): Promise<number> {
  const print = (line: string) => console.log(printable(line));
  const error = (line: string) => console.error(printable(line));
  return withStopSignal((signal) => main(args, { print, error, signal }));
}

if (import.meta.main) Deno.exit(await runProgram(Deno.args));
