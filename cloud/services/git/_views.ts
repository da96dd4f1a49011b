/** A repository on the console's page: files, history, differences, blame and branches. */
import {
  blame,
  type ByteString,
  decodeText,
  encodeText,
  type ObjectId,
  type Repository,
  resolveRevision,
  walkCommits,
} from "../../../git/mod.ts";
import {
  type DiffFormatOptions,
  diffTrees,
  formatPatch,
  parseSignature,
  readBlob,
  readCommit,
  readTree,
  type TreeEntry,
} from "../../../git/plumbing.ts";
import { HistoryGraph } from "../../../git/internal.ts";
import { safeHtml } from "../../../web/mod.ts";
import { formatSize } from "../../console/format.ts";
import { renderMarkdown } from "../../console/markdown.ts";

const MAX_REFS = 200;
const MAX_ENTRIES = 1_000;
const MAX_FILE_BYTES = 524_288;
const MAX_LINES = 5_000;
const MAX_LINE_LENGTH = 1_000;
const COMMITS_A_PAGE = 100;
const MAX_DIFF_FILES = 200;
const MAX_DIFF_LINES = 4_000;
const MAX_BLAME_VERSIONS = 2_000;

export type View = "tree" | "log" | "commit" | "blame" | "branches";

/** The subject of a repository's page. */
export interface Place {
  readonly repository: Repository;
  readonly name: string;
  readonly view: View;
  readonly rev: string;
  readonly path: string;
  readonly skip: number;
}

export function linkTo(parameters: Record<string, string>): string {
  const given = Object.entries(parameters).filter(([, value]) => value !== "");
  return `/git?${new URLSearchParams(given)}`;
}

function shown(text: ByteString): string {
  const decoded = decodeText(text);
  return decoded.length > MAX_LINE_LENGTH ? `${decoded.slice(0, MAX_LINE_LENGTH)}…` : decoded;
}

export function dateOf(who: ByteString): string {
  const { time } = parseSignature(who);
  const date = new Date(time * 1000);
  return Number.isNaN(date.getTime()) ? "" : date.toISOString().slice(0, 16).replace("T", " ");
}

export function subjectOf(message: ByteString): string {
  return shown(message.replace(/^\s+/, "").split("\n", 1)[0]!);
}

/** The branch that a repository opens on; until a push has made the one that HEAD names, another. */
export function mainBranch(repository: Repository): { name: string; id: ObjectId } | undefined {
  const branches = repository.refs.list("refs/heads/").filter(({ broken }) => !broken);
  const head = repository.headBranch();
  const found = branches.find(({ name }) => name === head) ??
    branches.find(({ name }) => /^refs\/heads\/(?:main|master)$/.test(name)) ?? branches[0];
  return found && { name: decodeText(found.name.slice("refs/heads/".length)), id: found.id };
}

/** The commit that a page starts from. */
function startOf(place: Place): ObjectId | undefined {
  const { repository, rev } = place;
  if (rev === "") return repository.head() ?? mainBranch(repository)?.id;
  return resolveRevision(repository, `${encodeText(rev)}^{commit}`);
}

function findEntry(
  repository: Repository,
  tree: ObjectId,
  path: string,
): { id: ObjectId; mode: number } | undefined {
  let at = { id: tree, mode: 0o40000 };
  for (const part of encodeText(path).split("/").filter((one) => one !== "")) {
    if (at.mode !== 0o40000) return undefined;
    const found = readTree(repository.objects, at.id).find((entry) => entry.name === part);
    if (found === undefined) return undefined;
    at = found;
  }
  return at;
}

function crumbsOf({ name, path, rev }: Place): { name: string; href?: string }[] {
  const parts = path.split("/").filter((part) => part !== "");
  return [
    { name, href: linkTo({ repo: name, rev }) },
    ...parts.map((part, i) => ({
      name: part,
      ...(i < parts.length - 1
        ? { href: linkTo({ repo: name, rev, path: parts.slice(0, i + 1).join("/") }) }
        : {}),
    })),
  ];
}

function textOf(data: Uint8Array): string[] | undefined {
  if (data.length > MAX_FILE_BYTES || data.subarray(0, 8_000).includes(0)) return undefined;
  const lines = new TextDecoder().decode(data).split("\n");
  if (lines.at(-1) === "") lines.pop();
  return lines.slice(0, MAX_LINES).map((line) =>
    line.length > MAX_LINE_LENGTH ? `${line.slice(0, MAX_LINE_LENGTH)}…` : line
  );
}

function showTree(place: Place, start: ObjectId): Record<string, unknown> {
  const { repository, name, rev, path } = place;
  const commit = readCommit(repository.objects, start);
  const found = findEntry(repository, commit.tree, path);
  if (found === undefined) return { problem: `There is no “${path}” in this revision.` };
  if (found.mode === 0o160000) return { note: `A submodule at ${found.id}.` };
  if (found.mode === 0o40000) {
    const all = readTree(repository.objects, found.id);
    const sorted = [...all].sort((a, b) => Number(b.mode === 0o40000) - Number(a.mode === 0o40000));
    return {
      ...readmeOf(place, all),
      note: all.length > MAX_ENTRIES ? `The first ${MAX_ENTRIES} of ${all.length} entries.` : "",
      entries: sorted.slice(0, MAX_ENTRIES).map((entry) => {
        const own = decodeText(entry.name);
        const folder = entry.mode === 0o40000;
        return {
          name: folder ? `${own}/` : own,
          isFolder: folder,
          href: linkTo({ repo: name, rev, path: path === "" ? own : `${path}/${own}` }),
          size: folder || entry.mode === 0o160000
            ? ""
            : formatSize(repository.objects.describe(entry.id)?.size ?? 0),
        };
      }),
    };
  }
  const size = repository.objects.describe(found.id)?.size ?? 0;
  const lines = size > MAX_FILE_BYTES ? undefined : textOf(readBlob(repository.objects, found.id));
  if (lines === undefined) return { note: `${size} bytes that are not shown as text.` };
  return {
    note: lines.length === MAX_LINES ? `The first ${MAX_LINES} lines.` : "",
    lines: lines.map((text, i) => ({ number: i + 1, text })),
  };
}

const README = /^readme(?:\.(?:md|markdown|txt))?$/i;

/** The folder's README, rendered; nothing where there is none. */
function readmeOf(place: Place, entries: readonly TreeEntry[]): Record<string, unknown> {
  const { repository, name, rev, path } = place;
  const found = entries.find((entry) => entry.mode !== 0o40000 && README.test(entry.name));
  if (found === undefined) return {};
  const size = repository.objects.describe(found.id)?.size ?? 0;
  if (size > MAX_FILE_BYTES) return {};
  const text = new TextDecoder().decode(readBlob(repository.objects, found.id));
  const resolveLink = (target: string): string | undefined => {
    const [file] = target.split("#");
    const url = URL.parse(file!, `http://repository/${path === "" ? "" : `${path}/`}`);
    if (url === null || url.host !== "repository") return undefined;
    return linkTo({ repo: name, rev, path: decodeURI(url.pathname).slice(1) });
  };
  return {
    readme: /\.(?:md|markdown)$/i.test(found.name)
      ? safeHtml(renderMarkdown(text, resolveLink))
      : undefined,
    plainReadme: text,
    readmeName: decodeText(found.name),
  };
}

/** Branches and tags, the newest first, each with its last commit. */
function showBranches({ repository, name }: Place): Record<string, unknown> {
  const rows: { time: number; row: Record<string, unknown> }[] = [];
  const head = mainBranch(repository)?.name;
  const refs = repository.refs.list().filter(({ name: ref }) => /^refs\/(heads|tags)\//.test(ref));
  for (const ref of refs.slice(0, MAX_REFS)) {
    const id = ref.broken ? undefined : resolveRevision(repository, `${ref.name}^{commit}`);
    if (id === undefined) continue;
    const commit = readCommit(repository.objects, id);
    const own = decodeText(ref.name).replace(/^refs\/(heads|tags)\//, "");
    rows.push({
      time: parseSignature(commit.committer).time,
      row: {
        name: own,
        href: linkTo({ repo: name, rev: own }),
        kind: ref.name.startsWith("refs/tags/") ? "tag" : own === head ? "default" : "branch",
        subject: subjectOf(commit.message),
        log: linkTo({ repo: name, view: "log", rev: own }),
        when: dateOf(commit.committer),
      },
    });
  }
  rows.sort((a, b) => b.time - a.time);
  return {
    branches: rows.map(({ row }) => row),
    note: refs.length > MAX_REFS ? `The first ${MAX_REFS} of ${refs.length}.` : "",
  };
}

function refNames(repository: Repository): Map<ObjectId, { name: string }[]> {
  const out = new Map<ObjectId, { name: string }[]>();
  for (const ref of repository.refs.list().slice(0, 10 * MAX_REFS)) {
    const kind = /^refs\/(heads|tags)\/(.*)$/.exec(ref.name);
    if (kind === null || ref.broken) continue;
    const id = kind[1] === "tags" ? resolveRevision(repository, `${ref.name}^{commit}`) : ref.id;
    if (id === undefined) continue;
    const list = out.get(id) ?? [];
    if (list.length < 8) list.push({ name: decodeText(kind[2]!) });
    out.set(id, list);
  }
  return out;
}

function showLog(place: Place, start: ObjectId): Record<string, unknown> {
  const { repository, name, rev, path, skip } = place;
  const commits: { id: ObjectId; parents: readonly ObjectId[] }[] = [];
  let passed = 0;
  let more = false;
  for (const commit of walkCommits(repository.objects, { include: [start] })) {
    if (passed++ < skip) continue;
    if (commits.length === COMMITS_A_PAGE) {
      more = true;
      break;
    }
    commits.push({ id: commit.id, parents: commit.parents });
  }
  const graph = new HistoryGraph();
  const names = refNames(repository);
  const log: Record<string, unknown>[] = [];
  for (const { id, parents } of commits) {
    graph.addCommit({ id, parents });
    for (;;) {
      const line = graph.drawRow();
      if (!line.commit) {
        log.push({ graph: line.text });
        continue;
      }
      const commit = readCommit(repository.objects, id);
      log.push({
        graph: line.text,
        id: id.slice(0, 10),
        href: linkTo({ repo: name, view: "commit", rev: id }),
        subject: subjectOf(commit.message),
        author: shown(parseSignature(commit.author).name),
        when: dateOf(commit.committer),
        names: names.get(id) ?? [],
      });
      break;
    }
    while (!graph.isDrawn) log.push({ graph: graph.drawRow().text });
  }
  const next = more
    ? linkTo({ repo: name, view: "log", rev, path, skip: String(skip + COMMITS_A_PAGE) })
    : undefined;
  return { log, next };
}

function lineKind(line: string): string {
  if (line.startsWith("@@")) return "hunk";
  if (/^(diff |index |--- |\+\+\+ |new |deleted |old |similarity |rename |Binary )/.test(line)) {
    return "head";
  }
  return line.startsWith("+") ? "added" : line.startsWith("-") ? "removed" : "same";
}

function showCommit(place: Place, start: ObjectId): Record<string, unknown> {
  const { repository } = place;
  const { objects } = repository;
  const commit = readCommit(objects, start);
  const first = commit.parents[0];
  const before = first === undefined ? undefined : readCommit(objects, first).tree;
  const pairs = diffTrees(objects, before, commit.tree);
  const options: DiffFormatOptions = {
    abbrev: (id) => id.slice(0, 10),
    quote: (path) => path,
  };
  const lines: { kind: string; text: string }[] = [];
  let files = 0;
  for (const pair of pairs) {
    if (files === MAX_DIFF_FILES || lines.length >= MAX_DIFF_LINES) break;
    files++;
    const size = (file: { mode: number; id: ObjectId }): number =>
      file.mode === 0 ? 0 : objects.describe(file.id)?.size ?? 0;
    if (size(pair.old) > MAX_FILE_BYTES || size(pair.new) > MAX_FILE_BYTES) {
      lines.push({ kind: "head", text: `${shown(pair.new.path)}: too large to be shown` });
      continue;
    }
    const text = formatPatch(objects, pair, options);
    for (const line of text.replace(/\n$/, "").split("\n")) {
      lines.push({ kind: lineKind(line), text: shown(line) });
      if (lines.length >= MAX_DIFF_LINES) break;
    }
  }
  const [, ...body] = decodeText(commit.message).trim().split("\n");
  return {
    commit: {
      id: start,
      subject: subjectOf(commit.message),
      body: body.join("\n").trim().slice(0, MAX_FILE_BYTES),
      author: shown(parseSignature(commit.author).name),
      when: dateOf(commit.committer),
    },
    note: `${pairs.length} file${pairs.length === 1 ? "" : "s"} changed${
      commit.parents.length > 1 ? " against the first parent" : ""
    }${files < pairs.length || lines.length >= MAX_DIFF_LINES ? "; not all of it is shown" : ""}.`,
    diff: lines,
  };
}

function showBlame(place: Place, start: ObjectId): Record<string, unknown> {
  const { repository, name, path } = place;
  const found = findEntry(repository, readCommit(repository.objects, start).tree, path);
  if (found === undefined || found.mode === 0o40000 || found.mode === 0o160000) {
    return { problem: "Blame needs a file: choose one in the tree." };
  }
  const size = repository.objects.describe(found.id)?.size ?? 0;
  const lines = size > MAX_FILE_BYTES ? undefined : textOf(readBlob(repository.objects, found.id));
  if (lines === undefined) return { note: `${size} bytes that are not shown as text.` };
  const result = blame(repository.objects, start, encodeText(path), {
    maxVersions: MAX_BLAME_VERSIONS,
    ranges: (all) => all.count === 0 ? [] : [[0, Math.min(all.count, MAX_LINES)]],
  });
  const rows = lines.map((text, i) => ({ number: i + 1, text, id: "", href: "", author: "" }));
  for (const entry of result.entries) {
    const row = rows[entry.line];
    if (row === undefined) continue;
    const commit = readCommit(repository.objects, entry.commit);
    row.id = entry.commit.slice(0, 8);
    row.href = linkTo({ repo: name, view: "commit", rev: entry.commit });
    row.author = shown(parseSignature(commit.author).name);
  }
  return { lines: rows, isBlame: true };
}

export const VIEWS: Record<View, (place: Place, start: ObjectId) => Record<string, unknown>> = {
  tree: showTree,
  log: showLog,
  commit: showCommit,
  blame: showBlame,
  branches: showBranches,
};

export function showRepository(place: Place): Record<string, unknown> {
  const { repository, name, view, rev, path } = place;
  const refs = repository.refs.list().filter((ref) => /^refs\/(heads|tags)\//.test(ref.name))
    .slice(0, MAX_REFS).map((ref) => ({
      name: decodeText(ref.name).replace(/^refs\/(heads|tags)\//, ""),
    }));
  const branch = rev || (mainBranch(repository)?.name ?? "");
  const tab = (to: View, title: string, where = path): Record<string, unknown> => ({
    name: title,
    href: linkTo({ repo: name, view: to, rev, path: where }),
    isCurrent: view === to,
  });
  const frame = {
    repository: name,
    view,
    rev,
    path,
    refs,
    branch,
    crumbs: crumbsOf(place),
    tabs: [
      tab("tree", "Files"),
      tab("log", "Log"),
      ...(path === "" ? [] : [tab("blame", "Blame")]),
      tab("branches", "Branches", ""),
    ],
  };
  const start = startOf(place);
  if (start === undefined) {
    return rev === ""
      ? { ...frame, note: "There are no commits yet." }
      : { ...frame, problem: `“${rev}” names no commit.` };
  }
  return { ...frame, ...VIEWS[view](place, start) };
}
