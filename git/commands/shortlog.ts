/**
 * `git shortlog`: the history grouped by author.
 *
 * @module
 */
import { getOrInsert } from "../../_internal/get_or_insert.ts";
import { type ByteString, trimSpace } from "../_bytes.ts";
import { currentProcess } from "../_process.ts";
import { readMailmap } from "../mailmap.ts";
import type { ObjectId } from "../objects/hash_algorithm.ts";
import { peelTo, readCommit } from "../objects/object_store.ts";
import { parseSignature } from "../objects/objects.ts";
import { expandFormat, subjectOf } from "../pretty.ts";
import type { Repository } from "../repository.ts";
import { walkCommits } from "../rev_list.ts";
import { makePathspec, parseRevs, type RevArguments } from "../verbs/revisions.ts";
import type { Cli } from "./cli.ts";
import { usageError } from "./_options.ts";
import { namesNothing, timeArgument } from "./_revision_arguments.ts";

function wrap(text: ByteString, first: number, rest: number, width: number): ByteString {
  if (width <= 0) return " ".repeat(first) + text;
  const lines: ByteString[] = [];
  let line = " ".repeat(first);
  let empty = true;
  for (const word of text.split(/\s+/)) {
    if (!empty && line.length + 1 + word.length > width) {
      lines.push(line);
      line = " ".repeat(rest) + word;
    } else line += (empty ? "" : " ") + word;
    empty = false;
  }
  lines.push(line);
  return lines.join("\n");
}

/** `git shortlog` */
export function run(cli: Cli, args: ByteString[]): number {
  const usage =
    "git shortlog [options] [REVISION...] [-- PATH...]\n       git shortlog [options] < LOG";
  const { repo } = cli;
  let summary = false, numbered = false, email = false;
  let wrapping: [number, number, number] | undefined;
  const groups: ByteString[] = [];
  let format: ByteString | undefined;
  const rest: ByteString[] = [];
  for (let i = 0; i < args.length; i++) {
    const word = args[i]!;
    if (word === "--") {
      rest.push(...args.slice(i));
      break;
    }
    if (word === "-h") throw usageError("", usage);
    if (/^-[nsce]+$/.test(word)) {
      for (const c of word.slice(1)) {
        if (c === "n") numbered = true;
        else if (c === "s") summary = true;
        else if (c === "e") email = true;
        else groups.push("committer");
      }
    } else if (word === "--numbered") numbered = true;
    else if (word === "--no-numbered") numbered = false;
    else if (word === "--summary") summary = true;
    else if (word === "--no-summary") summary = false;
    else if (word === "--email") email = true;
    else if (word === "--no-email") email = false;
    else if (word === "--committer") groups.push("committer");
    else if (word.startsWith("--group=")) groups.push(word.slice(8));
    else if (word === "--group") groups.push(args[++i] ?? "");
    else if (/^-w/.test(word)) {
      const parts = word.slice(2).split(",").map((part) => part === "" ? undefined : Number(part));
      if (word === "-w") wrapping = [76, 6, 9];
      else wrapping = [parts[0] ?? 76, parts[1] ?? 6, parts[2] ?? 9];
    } else if (word.startsWith("--format=") || word.startsWith("--pretty=")) {
      format = word.slice(9);
    } else rest.push(word);
  }
  const map = readMailmap(repo);
  const order = new Map<ByteString, ByteString[]>();
  const put = (who: ByteString, subject: ByteString): void => {
    getOrInsert(order, who, () => []).push(subject);
  };
  const identity = (name: ByteString, mail: ByteString): ByteString => {
    const mapped = map.lookup(name, mail);
    return email ? `${mapped.name} <${mapped.email}>` : mapped.name;
  };
  const clean = (subject: ByteString): ByteString =>
    trimSpace(subject.replace(/^\[PATCH[^\]]*\]\s*/i, ""));
  const revs = parseRevs(cli, rest, {
    takesValue: new Set([
      "--since",
      "--until",
      "--after",
      "--before",
      "-n",
      "--max-count",
      "--author",
    ]),
  });
  const unknown = groups.find((group) => !/^(author$|committer$|trailer:|format:)|%/i.test(group));
  if (unknown !== undefined) {
    return cli.error(
      `--group takes author, committer, trailer:KEY or format:FORMAT, not '${unknown}'`,
      129,
    );
  }
  collectEntries(revs, groups, cli, put, identity, clean, repo, usage, format);
  const rows = [...order].sort(([a], [b]) => a < b ? -1 : a > b ? 1 : 0);
  if (numbered) rows.sort((a, b) => b[1].length - a[1].length);
  for (const [who, subjects] of rows) {
    if (summary) {
      cli.out(`${String(subjects.length).padStart(6)}\t${who}\n`);
      continue;
    }
    cli.out(`${who} (${subjects.length}):\n`);
    for (const subject of [...subjects].reverse()) {
      cli.out(
        wrapping === undefined
          ? `      ${subject}\n`
          : `${wrap(subject, wrapping[1], wrapping[2], wrapping[0])}\n`,
      );
    }
    cli.out("\n");
  }
  return 0;
}

function collectEntries(
  revs: RevArguments,
  groups: string[],
  cli: Cli,
  put: (who: ByteString, subject: ByteString) => void,
  identity: (name: ByteString, mail: ByteString) => ByteString,
  clean: (subject: ByteString) => ByteString,
  repo: Repository,
  usage: string,
  format: string | undefined,
) {
  if (namesNothing(revs) && revs.paths.length === 0 && !currentProcess().isTerminal("stdin")) {
    const byCommitter = groups.includes("committer");
    const header = byCommitter
      ? /^(?:Commit: |committer )\s*(.*?) <(.*?)>/
      : /^(?:Author: |author )\s*(.*?) <(.*?)>/;
    const lines = [...cli.stdinLines()];
    for (let i = 0; i < lines.length; i++) {
      const match = header.exec(lines[i]!);
      if (match === null) continue;
      while (i + 1 < lines.length && lines[i + 1] !== "") i++;
      while (i + 1 < lines.length && lines[i + 1] === "") i++;
      put(identity(match[1]!, match[2]!), clean(lines[i + 1] ?? ""));
    }
  } else {
    let include = revs.include.map(({ id }) => peelTo(repo.objects, id, "commit")!);
    if (namesNothing(revs)) {
      const head = repo.head();
      include = head === undefined ? [] : [head];
    }
    let since: number | undefined, until: number | undefined, limit = Infinity;
    let noMerges = false, merges = false, firstParent = false, reverse = false;
    for (let i = 0; i < revs.rest.length; i++) {
      const word = revs.rest[i]!;
      const equals = word.indexOf("=");
      const name = equals < 0 ? word : word.slice(0, equals);
      const value = (): ByteString => equals < 0 ? revs.rest[++i] ?? "" : word.slice(equals + 1);
      if (name === "--since" || name === "--after") since = timeArgument(cli, value());
      else if (name === "--until" || name === "--before") until = timeArgument(cli, value());
      else if (name === "-n" || name === "--max-count") limit = Number(value());
      else if (/^-\d+$/.test(name)) limit = Number(name.slice(1));
      else if (name === "--no-merges") noMerges = true;
      else if (name === "--merges") merges = true;
      else if (name === "--first-parent") firstParent = true;
      else if (name === "--reverse") reverse = true;
      else throw usageError(`error: Unknown argument ${word}`, usage);
    }
    const spec = revs.paths.length > 0 ? makePathspec(cli, revs.paths) : undefined;
    const ids: ObjectId[] = [];
    for (
      const { id } of walkCommits(repo.objects, {
        include,
        exclude: revs.exclude.map((one) => peelTo(repo.objects, one, "commit")!),
        since,
        until,
        pathspec: spec,
        firstParent,
        ...(noMerges ? { maxParents: 1 } : {}),
        ...(merges ? { minParents: 2 } : {}),
      })
    ) {
      if (ids.length >= limit) break;
      ids.push(id);
    }
    for (const id of reverse ? ids.reverse() : ids) {
      const commit = readCommit(repo.objects, id);
      const subject = format === undefined
        ? clean(subjectOf(commit.message))
        : expandFormat(format.replace(/^(?:t?format:)/, ""), id, commit, {
          style: "format",
          abbrev: (one) => cli.abbrev(one),
        });
      const seen = new Set<ByteString>();
      for (const group of groups.length > 0 ? groups : ["author"]) {
        const keys: ByteString[] = [];
        if (group === "author" || group === "committer") {
          const { name, email: mail } = parseSignature(
            group === "author" ? commit.author : commit.committer,
          );
          keys.push(identity(name, mail));
        } else if (group.startsWith("trailer:")) {
          const want = group.slice(8).toLowerCase();
          for (const line of commit.message.replace(/\n[ \t]+/g, " ").split("\n")) {
            const match = /^([A-Za-z0-9-]+): (.*)$/.exec(line);
            if (match === null || match[1]!.toLowerCase() !== want) continue;
            const person = /^(.*?) <(.*?)>/.exec(match[2]!);
            keys.push(person === null ? match[2]! : identity(person[1]!, person[2]!));
          }
        } else {
          keys.push(expandFormat(group.replace(/^format:/, ""), id, commit, {
            style: "format",
            abbrev: (one) => cli.abbrev(one),
          }));
        }
        for (const key of keys) {
          if (seen.has(key)) continue;
          seen.add(key);
          put(key, subject);
        }
      }
    }
  }
}
