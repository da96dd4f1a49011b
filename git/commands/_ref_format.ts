/**
 * Formats, orders and filters of `for-each-ref`, `branch` and `tag`.
 *
 * @module
 */
import { type ByteString, toByteString } from "../_bytes.ts";
import { lstat } from "../_files.ts";
import { COLOR_RESET, colorSequence } from "../color.ts";
import { currentTime, formatDate, parseDateStyle } from "../text/date.ts";
import { isAncestor } from "../merge_base.ts";
import type { ObjectId } from "../objects/hash_algorithm.ts";
import { peelTo, readTag } from "../objects/object_store.ts";
import { parseSignature } from "../objects/objects.ts";
import { expandFormat, parseTrailerFormat } from "../history/pretty.ts";
import { bodyOf, subjectOf } from "../history/message_parts.ts";
import { shortenRef } from "../refs/ref_filter.ts";
import { pushRemote, pushTarget, trackingRef } from "../revision.ts";
import { aheadBehind } from "../verbs/status_text.ts";
import { die, Exit } from "../verbs/context.ts";
import { listWorktrees } from "../worktree/worktree_list.ts";
import type { Cli } from "./cli.ts";
import type { OptionSpecs, parseOptions } from "../verbs/option_parser.ts";
import { compileRefTemplate, type RefTemplate } from "./_ref_template.ts";
import { parseRefspec, unmapRef } from "../refs/refspec.ts";

/** A ref with what it points at. */
export interface RefRow {
  name: ByteString;
  id: ObjectId;
  symbolic?: ByteString | undefined;
  /** `%(color:…)` gives colours. */
  color?: boolean;
}

/** The value of `%(push)`: with `push.default=simple`, only an upstream counts. */
function listedPushTarget({ repo }: Cli, branch: ByteString): ByteString | undefined {
  const target = pushTarget(repo, branch);
  const isSimple = (repo.config.get("push.default") ?? "simple") === "simple" &&
    !repo.config.has(`remote.${pushRemote(repo, branch)}.push`);
  return isSimple && trackingRef(repo, branch) === undefined ? undefined : target;
}

/** The remote's name for the ref that `%(push)` shows: its fetch refspecs, read backwards. */
function pushRef({ repo }: Cli, branch: ByteString, tracking: ByteString): ByteString | undefined {
  const remote = pushRemote(repo, branch);
  const sources = repo.config.all(`remote.${remote}.fetch`).flatMap((text) =>
    unmapRef(parseRefspec(text, "fetch"), tracking) ?? []
  );
  return remote === "." ? tracking : sources[0];
}

/** The format that was used last. A listing uses the same one for every ref. */
let latest: { format: ByteString; template: RefTemplate; leavesColor: boolean } | undefined;

/** Expands a `for-each-ref` format for one ref. */
export function expandRefFormat(
  cli: Cli,
  format: ByteString,
  row: RefRow,
  quote: (text: ByteString) => ByteString,
): ByteString {
  if (latest?.format !== format) {
    const lastColor = format.match(/(?<=%\(color:)[^)]*/g)?.at(-1) ?? "reset";
    latest = { format, template: compileRefTemplate(format), leavesColor: lastColor !== "reset" };
  }

  const ending = row.color && latest.leavesColor ? COLOR_RESET : "";
  return latest.template((field) => refAtom(cli, field, row), quote) + ending;
}

function refNameForm(cli: Cli, name: ByteString, form: string | undefined): ByteString {
  if (form === undefined || form === "") return name;
  if (form === "short") {
    return shortenRef(cli.repo, name, cli.config.bool("core.warnambiguousrefs", true));
  }
  const strip = /^(?:l?strip|rstrip)=(-?\d+)$/.exec(form);
  if (strip === null) die(`%(refname) has no option '${form}'`);
  const parts = name.split("/");
  let n = Number(strip[1]);
  if (form.startsWith("r")) {
    if (n < 0) return parts.slice(0, -n).join("/");
    return n >= parts.length ? "" : parts.slice(0, parts.length - n).join("/");
  }
  if (n < 0) n = Math.max(0, parts.length + n);
  return n >= parts.length ? "" : parts.slice(n).join("/");
}

function isOnlyPacked({ repo: { refs } }: Cli, name: ByteString): boolean {
  return refs.isPacked(name) && !lstat(refs.path(name))?.isFile;
}

function refAtom(cli: Cli, atomText: string, row: RefRow): ByteString {
  const { repo } = cli;
  const { objects } = repo;
  let atom = atomText;
  let id = row.id;
  if (atom.startsWith("*")) {
    atom = atom.slice(1);
    if (objects.describe(id)?.type !== "tag") return "";
    const tag = readTag(objects, id);
    id = tag.object;
    const actual = objects.describe(id)?.type;
    if (actual === undefined) die(`${row.name} points to ${id}, which is missing`);
    if (actual !== tag.type) {
      cli.err(`error: A tag calls ${id} a ${tag.type}, but it is a ${actual}\n`);
      die(`${row.name} points to ${id}, which is malformed`);
    }
  }
  const colon = atom.indexOf(":");
  const name = colon < 0 ? atom : atom.slice(0, colon);
  const form = colon < 0 ? undefined : atom.slice(colon + 1);
  const object = (): { type: string; data: Uint8Array } => {
    const found = objects.read(id);
    if (found === undefined) die(`${row.name} points to ${id}, which is missing`);
    return found;
  };
  switch (name) {
    case "refname":
      return refNameForm(cli, row.name, form);
    case "symref":
      return row.symbolic === undefined ? "" : refNameForm(cli, row.symbolic, form);
    case "objectname": {
      const { digits } = /^short(?:=0*(?<digits>[1-9]\d*))?$/.exec(form ?? "short")?.groups ??
        die(`%(${atomText}) takes only 'short', or 'short=N' with N above zero`);
      return form === undefined ? id : cli.abbrev(id, digits ? Number(digits) : undefined);
    }
    case "objecttype":
      return objects.describe(id)?.type ?? die(`${row.name} points to ${id}, which is missing`);
    case "objectsize":
      if (form && form !== "disk") die(`%(objectsize) has no option '${form}'`);
      return String(
        form === "disk" ? objects.locate(id)?.diskSize ?? 0 : objects.describe(id)?.size ?? 0,
      );
    case "deltabase":
      return objects.locate(id)?.deltaBase ?? "";
    case "worktreepath":
      return listWorktrees(repo).find(({ bare, branch }) => !bare && branch === row.name)?.path ??
        "";
    case "flag":
      if (row.symbolic !== undefined) {
        return isOnlyPacked(cli, row.symbolic) ? "symref,packed" : "symref";
      }
      return isOnlyPacked(cli, row.name) ? "packed" : "";
    case "HEAD":
      return repo.headBranch() === row.name ? "*" : " ";
    case "upstream":
    case "push": {
      const branch = row.name.startsWith("refs/heads/") ? row.name.slice(11) : undefined;
      const ref = branch === undefined
        ? undefined
        : name === "push"
        ? listedPushTarget(cli, branch)
        : trackingRef(repo, branch);
      if (ref === undefined || branch === undefined) return "";
      const forms = form?.split(",") ?? [];
      if (forms.includes("remotename")) {
        return repo.config.get(`branch.${branch}.${name === "push" ? "pushremote" : "remote"}`) ??
          repo.config.get("remote.pushdefault") ?? repo.config.get(`branch.${branch}.remote`) ?? "";
      }
      if (forms.includes("remoteref")) {
        return name === "upstream"
          ? repo.config.get(`branch.${branch}.merge`) ?? ""
          : pushRef(cli, branch, ref) ?? "";
      }
      if (forms.includes("track") || forms.includes("trackshort")) {
        const theirs = repo.refs.id(ref);
        const wrap = (text: string): string =>
          forms.includes("nobracket") || text === "" ? text : `[${text}]`;
        if (theirs === undefined) return forms.includes("track") ? wrap("gone") : "";
        const [a, b] = aheadBehind(cli, row.id, theirs);
        if (forms.includes("trackshort")) {
          return a > 0 && b > 0 ? "<>" : a > 0 ? ">" : b > 0 ? "<" : "=";
        }
        return wrap(
          [...(a > 0 ? [`ahead ${a}`] : []), ...(b > 0 ? [`behind ${b}`] : [])].join(", "),
        );
      }
      return refNameForm(cli, ref, form);
    }
  }
  return contentAtom(cli, object(), name, form, { ...row, id }, atomText);
}

/** An atom that is read from the text of an object. */
function contentAtom(
  cli: Cli,
  { type, data }: { type: string; data: Uint8Array },
  name: string,
  form: string | undefined,
  row: RefRow,
  atomText: string,
): ByteString {
  const { id } = row, atom = atomText.replace(/^\*/, "");
  const text = toByteString(data);
  const headerEnd = text.indexOf("\n\n");
  const header = (key: string): ByteString =>
    new RegExp(`^${key} (.*)$`, "m").exec(headerEnd < 0 ? text : text.slice(0, headerEnd + 1))
      ?.[1] ?? "";
  const message = headerEnd < 0 || (type !== "commit" && type !== "tag")
    ? ""
    : text.slice(headerEnd + 2);
  const who = (line: ByteString, part: string): ByteString => {
    if (line === "") return "";
    const s = parseSignature(line);
    if (part === "name") return s.name;
    if (part === "email") {
      return form === "trim"
        ? s.email
        : form === "localpart"
        ? s.email.split("@")[0]!
        : `<${s.email}>`;
    }
    if (part === "date") {
      return formatDate(
        s.time,
        s.zone,
        parseDateStyle(form ?? "default"),
        currentTime(cli.env),
      );
    }
    return line;
  };
  const shortId = (one: ByteString): ByteString => {
    if (form === undefined || one === "") return one;
    const width = /^short(?:=(\d+))?$/.exec(form);
    if (width === null) die(`%(${name}) has no option '${form}'`);
    return cli.abbrev(one, width[1] === undefined ? undefined : Number(width[1]));
  };
  const person = /^(author|committer|tagger)(name|email|date)?$/.exec(name);
  if (person !== null) return who(header(person[1]!), person[2] ?? "");
  const sigAt = message.search(/^-----BEGIN (PGP|SSH|SIGNED) /m);
  const unsigned = sigAt < 0 ? message : message.slice(0, sigAt);
  switch (name) {
    case "tree":
      return shortId(header("tree"));
    case "parent":
      return [...text.slice(0, headerEnd + 1).matchAll(/^parent (.*)$/gm)].map((match) =>
        shortId(match[1]!)
      )
        .join(" ");
    case "numparent":
      return type === "commit"
        ? String([...text.slice(0, headerEnd + 1).matchAll(/^parent (.*)$/gm)].length)
        : "";
    case "object":
      return header("object");
    case "type":
      return header("type");
    case "tag":
      return header("tag");
    case "creator":
      return header(type === "tag" ? "tagger" : "committer");
    case "creatordate":
      return who(header(type === "tag" ? "tagger" : "committer"), "date");
    case "subject":
      return form === "sanitize"
        ? subjectOf(unsigned).replace(/[^A-Za-z0-9._]+/g, "-").replace(/\.+/g, ".").replace(
          /^-|[-.]+$/g,
          "",
        )
        : subjectOf(unsigned);
    case "body":
      // A signature right behind the subject is all of the body.
      return sigAt >= 0 && bodyOf(unsigned) === "" ? message.slice(sigAt) : bodyOf(message);
    case "contents":
      if (form === undefined) return message.replace(/^\n+/, "");
      if (form === "subject") return subjectOf(unsigned);
      if (form === "body") return bodyOf(unsigned);
      if (form === "signature") return sigAt < 0 ? "" : message.slice(sigAt);
      if (form === "size") {
        return type === "commit" || type === "tag"
          ? String(message.replace(/^\n+/, "").length)
          : "";
      }
      if (/^lines=\d+$/.test(form)) {
        return unsigned.replace(/^\n+/, "").replace(/\n$/, "").split("\n").slice(
          0,
          Number(form.slice(6)),
        ).join("\n    ");
      }
      if (form === "trailers" || form.startsWith("trailers:")) {
        return trailersOf(id, message, form, form.slice(9));
      }
      return die(`%(contents) has no option '${form}'`);
    case "trailers":
      return trailersOf(id, message, atom, form ?? "");
    case "raw":
      return form === "size" ? String(data.length) : text;
    case "color":
      if (form === undefined) die("%(color) needs a color, as in %(color:red)");
      return row.color === true ? colorSequence(form) : "";
    default:
      return die(`There is no field %(${atomText})`);
  }
}

/** Sorts refs by keys such as `-committerdate`. */
export function sortRows(cli: Cli, rows: RefRow[], keys: ByteString[], fold: boolean): void {
  const parsed = keys.map((key) => {
    const descending = key.startsWith("-");
    const atom = descending ? key.slice(1) : key;
    return {
      descending,
      version: /^(version|v):/.test(atom),
      atom: atom.replace(/^(version|v):/, ""),
    };
  });
  const value = (row: RefRow, atom: string): string | number => {
    if (/date$/.test(atom.replace(/:.*/, ""))) {
      const raw = refAtom(cli, `${atom.replace(/:.*/, "")}:unix`, row);
      return raw === "" ? 0 : Number(raw);
    }
    if (atom === "objectsize" || atom === "numparent" || atom === "objectsize:disk") {
      return Number(refAtom(cli, atom, row));
    }
    const text = refAtom(cli, atom, row);
    return fold ? text.toLowerCase() : text;
  };
  const suffixes = cli.config.has("versionsort.suffix")
    ? cli.config.all("versionsort.suffix")
    : cli.config.all("versionsort.prereleasesuffix");
  // A row's sort keys are computed once, on first use.
  const known = new Map<RefRow, (string | number)[]>();
  const keyOf = (row: RefRow, at: number): string | number => {
    let own = known.get(row);
    if (own === undefined) known.set(row, own = []);
    return own[at] ??= value(row, parsed[at]!.atom);
  };
  rows.sort((a, b) => {
    for (let i = 0; i < parsed.length; i++) {
      const { descending, version } = parsed[i]!;
      const x = keyOf(a, i), y = keyOf(b, i);
      const order = version
        ? compareVersions(String(x), String(y), suffixes)
        : x < y
        ? -1
        : x > y
        ? 1
        : 0;
      if (order !== 0) return descending ? -order : order;
    }
    return a.name < b.name ? -1 : a.name > b.name ? 1 : 0;
  });
}

/**
 * Returns a text that sorts as strverscmp(3) documents: 000, 00, 01, 010, 09, 0, 1, 9, 10. Each
 * suffix, and the end of the name, gets its rank in front, below any other character.
 */
function versionKey(name: string, suffixes: readonly string[]): string {
  const rank = (suffix: string): string => {
    const place = suffixes.includes(suffix) ? suffixes.indexOf(suffix) : suffixes.length;
    return `\0${String.fromCharCode(place)}`;
  };
  const longestFirst = suffixes.filter((suffix) => suffix !== "").sort((a, b) =>
    b.length - a.length
  );

  let key = "";
  for (let at = 0; at < name.length;) {
    const suffix = longestFirst.find((suffix) => name.startsWith(suffix, at));
    if (suffix !== undefined) key += rank(suffix);

    const digits = /^\d+/.exec(name.slice(at))?.[0];
    if (digits === undefined) key += name[at];
    else if (digits[0] !== "0") key += `1${String.fromCharCode(digits.length)}${digits}`;
    else key += Number(digits) === 0 ? `${digits}~` : digits;
    at += digits?.length ?? 1;
  }
  return key + rank("");
}

/**
 * Orders names with numbers in them. A suffix of the list (`-rc`) puts a name in front of the same
 * name without one; suffixes order by their place in the list.
 */
export function compareVersions(a: string, b: string, suffixes: readonly string[]): number {
  const [x, y] = [versionKey(a, suffixes), versionKey(b, suffixes)];
  return x < y ? -1 : x > y ? 1 : 0;
}

/** The options that narrow a listing by commits. */
export const FILTERS: readonly string[] = [
  "contains",
  "merged",
  "no-contains",
  "no-merged",
  "points-at",
];

/** Options that choose refs. */
export const FILTER_OPTIONS: OptionSpecs = [
  { names: ["color"], kind: "optional" },
  { names: ["with", "contains"], kind: "last", negatable: false },
  { names: ["count"], kind: "value" },
  { names: ["format"], kind: "value" },
  { names: ["i", "ignore-case"] },
  { names: ["merged"], kind: "last", negatable: false },
  { names: ["without", "no-contains"], kind: "last", negatable: false },
  { names: ["no-merged"], kind: "last", negatable: false },
  { names: ["points-at"], kind: "last", negatable: false },
  { names: ["sort"], kind: "list" },
];

/** Keeps the refs that `--merged`, `--contains` and their kin want. */
export function filterRows(cli: Cli, rows: RefRow[], o: ReturnType<typeof parseOptions>): RefRow[] {
  const { objects } = cli.repo;
  const commitOf = (name: ByteString, key: string): ObjectId => {
    const id = cli.tryRevision(name);
    if (id === undefined) throw new Exit(129, `error: Cannot find an object named '${name}'\n`);
    const commit = objects.has(id) ? peelTo(objects, id, "commit") : undefined;
    if (commit !== undefined) return commit;
    throw new Exit(
      129,
      key.endsWith("merged")
        ? `error: The value of --${key} must be a commit\n`
        : `error: Cannot find a commit named '${name}'\n`,
    );
  };
  let out = rows;
  const pointed: ObjectId[] = [];
  for (const [key, value] of o.order) {
    if (!FILTERS.includes(key)) continue;
    const name = value === true ? "HEAD" : value as string;
    if (key === "points-at") {
      const id = cli.tryRevision(name);
      if (id === undefined) throw new Exit(129, `error: Cannot find an object named '${name}'\n`);
      pointed.push(id);
      continue;
    }
    const commit = commitOf(name, key);
    out = out.filter((row) => {
      const own = peelTo(objects, row.id, "commit");
      if (own === undefined) return false;
      if (key === "merged") return isAncestor(objects, own, commit);
      if (key === "no-merged") return !isAncestor(objects, own, commit);
      return isAncestor(objects, commit, own) === (key === "contains");
    });
  }
  if (pointed.length === 0) return out;
  return out.filter((row) => {
    if (pointed.includes(row.id)) return true;
    // A tag points at what it names, and no further.
    if (objects.describe(row.id)?.type !== "tag") return false;
    const target = /^object ([0-9a-f]+)$/m.exec(toByteString(objects.read(row.id)!.data))?.[1];
    return target !== undefined && pointed.includes(target);
  });
}

/** The trailers of a message, as the placeholder `atom` with these options shows them in a log. */
function trailersOf(id: ObjectId, message: ByteString, atom: string, options: string): ByteString {
  const problem = parseTrailerFormat(options);
  if (typeof problem === "string") die(problem);
  const commit = { tree: "", parents: [], author: "", committer: "", extra: [], message };
  return expandFormat(`%(${atom})`, id, commit, { style: "format", abbrev: (one) => one });
}
