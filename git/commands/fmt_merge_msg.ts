/**
 * `git fmt-merge-msg`: the message of a merge of `FETCH_HEAD`.
 *
 * @module
 */
import type { ByteString } from "../_bytes.ts";
import { currentBranch } from "../transport/remote.ts";
import type { Cli } from "./_context.ts";
import { fetchedHeads, logLength, mergeLog } from "./_merge_message.ts";
import { parseOptions } from "./_options.ts";

/** The message of a merge of what was fetched, or of named branches. */
export function fetchedMergeMessage(
  cli: Cli,
  heads: readonly { description: ByteString }[],
  into: ByteString | undefined,
): ByteString {
  const order: ByteString[] = [];
  const groups = new Map<ByteString, Map<string, ByteString[]>>();
  for (const { description } of heads) {
    const match = /^(?:(branch|tag|remote-tracking branch|commit) )?'(.*?)'(?: of (.*))?$/s.exec(
      description,
    );
    let source: ByteString, kind: string, name: ByteString;
    if (match !== null) {
      [kind, name, source] = [match[1] ?? "generic", match[2]!, match[3] ?? "."];
      if (kind === "generic" || kind === "commit") {
        name = description.replace(/ of .*$/s, "");
        kind = "generic";
      }
    } else [kind, name, source] = ["head", "", description];
    if (!groups.has(source)) {
      groups.set(source, new Map());
      order.push(source);
    }
    const kinds = groups.get(source)!;
    kinds.set(kind, [...(kinds.get(kind) ?? []), name]);
  }
  const join = (singular: string, plural: string, names: readonly ByteString[]): ByteString =>
    names.length === 1
      ? `${singular}'${names[0]}'`
      : `${plural}${names.slice(0, -1).map((name) => `'${name}'`).join(", ")} and '${
        names.at(-1)
      }'`;
  const parts = order.map((source) => {
    const kinds = groups.get(source)!;
    const words: ByteString[] = [];
    if (kinds.has("head")) {
      if (kinds.size === 1) return source;
      words.push("HEAD");
    }
    const branches = kinds.get("branch"), tracking = kinds.get("remote-tracking branch");
    const tags = kinds.get("tag"), generic = kinds.get("generic");
    if (branches) words.push(join("branch ", "branches ", branches));
    if (tracking) {
      words.push(join("remote-tracking branch ", "remote-tracking branches ", tracking));
    }
    if (tags) words.push(join("tag ", "tags ", tags));
    if (generic) words.push(generic.join(", "));
    return `${words.join(", ")}${source === "." ? "" : ` of ${source}`}`;
  });
  const quiet = suppressed(cli, into);
  return `Merge ${parts.join("; ")}${quiet ? "" : ` into ${into ?? "HEAD"}`}\n`;
}

function suppressed(cli: Cli, into: ByteString | undefined): boolean {
  if (into === undefined) return false;
  const patterns = cli.config.all("merge.suppressdest");
  const list = patterns.length === 0 && !cli.config.has("merge.suppressdest")
    ? ["main", "master"]
    : patterns.slice(patterns.lastIndexOf("") + 1);
  return list.some((pattern) =>
    new RegExp(
      `^${
        pattern.replace(/[.+^${}()|[\]\\]/g, "\\$&").replaceAll("*", ".*").replaceAll("?", ".")
      }$`,
    )
      .test(into)
  );
}

/** `git fmt-merge-msg` */
export function run(cli: Cli, args: ByteString[]): number {
  const o = parseOptions(
    cli,
    args,
    "summary,log? m,message= F,file= into-name=",
    "git fmt-merge-msg [-m <message>] [--log[=<n>] | --no-log] [--file <file>]",
  );
  const text = cli.readArgument(o.text("file") ?? "-");
  const lines = text.split("\n").map((line) => line.split("\t")).filter((fields) =>
    fields[1] === ""
  );
  if (lines.length === 0) return 0;
  const title = fetchedMergeMessage(
    cli,
    lines.map((fields) => ({ description: fields.slice(2).join("\t") })),
    o.text("into-name") ?? currentBranch(cli.repo),
  );
  cli.out(
    (o.given("message") ? `${o.text("message")}\n` : title) +
      mergeLog(cli, fetchedHeads(cli, text), logLength(cli, o)),
  );
  return 0;
}
