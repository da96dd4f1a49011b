/**
 * `git upload-archive`: serves `git archive --remote` on the standard streams.
 *
 * @module
 */
import { concat } from "@std/bytes";
import { type ByteString, fromByteString, joinLines } from "../_bytes.ts";
import type { Repository } from "../repository.ts";
import { refsCalled } from "../revision.ts";
import { FLUSH, packet, sideBand } from "../transport/pkt_line.ts";
import { openServed } from "../verbs/connect.ts";
import { mustRun } from "../verbs/nested.ts";
import { die, Exit } from "../verbs/context.ts";
import type { Cli } from "./cli.ts";
import { type OptionSpecs, parseOptions, usageError } from "../verbs/option_parser.ts";
import { served, StdinPackets } from "./_serve_pack.ts";

/** Bounds both the memory of a request and the number of pathspecs that it can have matched. */
const MAX_REQUEST_BYTES = 65_536;
const ARGUMENT = /^argument (?<word>.*)$/s;

/** Whether clients may ask for a format: one that runs a command needs `tar.<format>.remote`. */
function isOffered({ config }: Repository, format: ByteString): boolean {
  if (format === "tar" || format === "zip") return true;
  return config.bool(`tar.${format}.remote`, format === "tgz" || format === "tar.gz");
}

const OPTIONS: OptionSpecs = [
  { names: ["format"], kind: "value" },
  { names: ["prefix"], kind: "value" },
  { names: ["l", "list"] },
  { names: ["v", "verbose"], unread: "harmless" },
];

/** The client's arguments, as far as they reach neither files of this machine nor unpublished objects. */
function permitted(
  cli: Cli,
  repository: Repository,
  words: ByteString[],
): { args: ByteString[]; lists: boolean } {
  const o = parseOptions(
    cli,
    words,
    OPTIONS,
    "git archive --remote=REPOSITORY [options] TREE [PATH...]",
    { numberKey: "level" },
  );
  const { config } = repository;
  const format = o.text("format"), name = o.rest[0]?.split(":")[0];
  if (format !== undefined && !isOffered(repository, format)) {
    die(`There is no format '${format}'; 'git archive --list' shows the formats`);
  }
  if (
    name !== undefined && !config.bool("uploadarchive.allowunreachable") &&
    refsCalled(repository, name).length === 0
  ) die(`There is no ref '${name}'`);
  if (o.rest.some((word) => word.startsWith("-"))) die("a path may not start with a dash");
  const args = [
    ...o.forward("format", "prefix", "list"),
    ...(o.given("level") ? [`-${o.text("level")}`] : []),
    ...o.rest,
  ];
  return { args, lists: o.flag("list") };
}

/** The packets of a request, up to its flush. */
function* requestLines(): Generator<ByteString> {
  const source = new StdinPackets();
  for (let budget = MAX_REQUEST_BYTES; budget >= 0;) {
    const line = source.line() ?? die("The request is cut short");
    if (line === "flush") return;
    yield line;
    budget -= line.length + 1;
  }
  die(`The request is longer than ${MAX_REQUEST_BYTES} bytes`);
}

function argumentOf(line: ByteString): ByteString {
  return ARGUMENT.exec(line)?.groups?.word ?? die("The request may contain only 'argument' lines");
}

/** `git upload-archive` */
export async function run(cli: Cli, args: ByteString[]): Promise<number> {
  if (args.length !== 1 || args[0] === "-h") {
    throw usageError("", "git upload-archive REPOSITORY");
  }
  const gitDir = served(cli.fileArgument(args[0]!), false);
  using repository = openServed(cli, gitDir);
  const request = [...requestLines()];

  // Whatever is wrong with the content of a request is told to the client.
  const send = (band: number, text: ByteString) =>
    sideBand(band, fromByteString(text)).forEach((data) => cli.out(data));
  cli.out(concat([packet("ACK\n"), FLUSH]));
  try {
    const { args, lists } = permitted(cli, repository, request.map(argumentOf));
    const { out } = await mustRun(cli, ["archive", ...args], {
      at: gitDir,
      // The client's `-c` settings do not reach the served repository.
      env: { GIT_CONFIG_PARAMETERS: undefined, GIT_CONFIG_COUNT: undefined },
      capture: "both",
    });
    const offered = (format: ByteString) => format !== "" && isOffered(repository, format);
    send(1, lists ? joinLines(out.split("\n").filter(offered)) : out);
  } catch (error) {
    if (!(error instanceof Exit)) throw error;
    send(3, error.text);
    return 128;
  }
  cli.out(FLUSH);
  return 0;
}
