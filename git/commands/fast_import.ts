/**
 * `git fast-import`: makes history from a stream of commands (git-fast-import).
 *
 * @module
 */
import {
  type ByteString,
  fromByteString,
  joinLines,
  toByteString,
  trimSpaceStart,
} from "../_bytes.ts";
import { readTextIfAny, writeFile } from "../_files.ts";
import { currentProcess } from "../_process.ts";
import { parseDate } from "../text/date.ts";
import { GitError } from "../errors.ts";
import { isAncestor } from "../merge_base.ts";
import type { ObjectId } from "../objects/hash_algorithm.ts";
import { ObjectBatch } from "../objects/object_batch.ts";
import { peelTo, readTree } from "../objects/object_store.ts";
import {
  type Commit,
  formatCommit,
  formatTag,
  formatTree,
  isTreeMode,
  MODE_TREE,
} from "../objects/objects.ts";
import { quotePath, unquotePath } from "../text/quote.ts";
import { isRefName } from "../refs/ref_name.ts";
import { die, Exit } from "../verbs/context.ts";
import type { Cli } from "./cli.ts";
import { type OptionSpecs, parseOptions } from "../verbs/option_parser.ts";
import { writeCommit } from "../objects/write_commit.ts";

/** A tree that is being changed; parts that are not touched stay ids. */
interface Node {
  mode: number;
  id: ObjectId | undefined;
  children: Map<ByteString, Node> | undefined;
}

interface Branch {
  tip: ObjectId | undefined;
  root: Node;
  /** Whether a reset to the zero id asked for its ref to go. */
  isDeleted?: boolean;
}

const MAX_LINE = 1 << 20;
const MAX_DATA_BYTES = 0x7fffffff;
const WITHIN_COMMIT = /^(?:#|[CDMNR] |cat-blob |deleteall$|get-mark :|ls )/;
const IGNORED = /^(?:$|#|option )/;
const ZERO_ID = /^0+$/;

/** The modes of an `M` line, with the type of object that the repository must have for each. */
const FILE_KINDS = [
  { spelling: /^(0*100)?644$/, mode: 0o100644, type: "blob" },
  { spelling: /^(0*100)?755$/, mode: 0o100755, type: "blob" },
  { spelling: /^0*120000$/, mode: 0o120000, type: "blob" },
  { spelling: /^0*160000$/, mode: 0o160000, type: undefined },
  { spelling: /^0*40000$/, mode: MODE_TREE, type: "tree" },
];

/** A line that a command may have, and how often. */
type Clause = readonly [keyword: string, least: number, most: number];

/** The lines after the first of each command, as the manual gives them. */
const GRAMMAR = {
  alias: [["mark", 0, 1], ["to", 1, 1]],
  blob: [["mark", 0, 1], ["original-oid", 0, 1], ["data", 1, 1]],
  commit: [
    ["mark", 0, 1],
    ["original-oid", 0, 1],
    ["author", 0, 1],
    ["committer", 1, 1],
    ["encoding", 0, 1],
    ["data", 1, 1],
    ["from", 0, 1],
    ["merge", 0, Infinity],
  ],
  inline: [["data", 1, 1]],
  reset: [["from", 0, 1]],
  tag: [["mark", 0, 1], ["from", 1, 1], ["original-oid", 0, 1], ["tagger", 0, 1], ["data", 1, 1]],
} satisfies Record<string, readonly Clause[]>;

/** A command as it was read, before any of it is interpreted. */
interface Command {
  /** The texts after each keyword. */
  readonly fields: Record<string, ByteString[]>;
  data: Uint8Array;
}

/** Commands and data from standard input. */
class Input {
  #buffer: Uint8Array = new Uint8Array(0);
  #at = 0;
  #ended = false;
  #back: ByteString | undefined;

  #fill(): boolean {
    if (this.#ended) return false;
    const chunk = new Uint8Array(1 << 16);
    const n = currentProcess().read(chunk);
    if (n === null) {
      this.#ended = true;
      return false;
    }
    const rest = this.#buffer.subarray(this.#at);
    const joined = new Uint8Array(rest.length + n);
    joined.set(rest);
    joined.set(chunk.subarray(0, n), rest.length);
    this.#buffer = joined;
    this.#at = 0;
    return true;
  }

  line(): ByteString | undefined {
    if (this.#back !== undefined) {
      const line = this.#back;
      this.#back = undefined;
      return line;
    }
    for (let from = this.#at;;) {
      const end = this.#buffer.indexOf(10, from);
      if (end >= 0) {
        const line = toByteString(this.#buffer, this.#at, end);
        this.#at = end + 1;
        return line;
      }
      const size = this.#buffer.length - this.#at;
      if (size > MAX_LINE) throw new GitError("limit", "A command exceeds the length limit");
      if (!this.#fill()) {
        if (size === 0) return undefined;
        const line = toByteString(this.#buffer, this.#at);
        this.#at = this.#buffer.length;
        return line;
      }
      from = this.#at + size;
    }
  }

  /** Gives a line back. */
  unread(line: ByteString): void {
    this.#back = line;
  }

  bytes(length: number): Uint8Array {
    if (length > MAX_DATA_BYTES) die("The data exceeds the size limit");
    const out = new Uint8Array(length);
    let got = 0;
    while (got < length) {
      if (this.#at === this.#buffer.length && !this.#fill()) {
        throw new GitError(
          "corrupt",
          `The stream ends ${length - got} bytes before the end of its data`,
        );
      }
      const part = this.#buffer.subarray(this.#at, this.#at + length - got);
      out.set(part, got);
      got += part.length;
      this.#at += part.length;
    }
    return out;
  }

  /** Takes lines for as long as they pass a test. */
  *linesWhile(test: (line: ByteString) => boolean, limit = Infinity): Generator<ByteString> {
    for (let count = 0; count < limit; count++) {
      const line = this.line();
      if (line === undefined) return;
      if (!test(line)) return this.unread(line);
      yield line;
    }
  }

  /** Reads the rest of a command by its grammar. */
  command(kind: keyof typeof GRAMMAR): Command {
    const command: Command = { fields: {}, data: new Uint8Array(0) };
    for (const [keyword, least, most] of GRAMMAR[kind]) {
      const start = `${keyword} `;
      const texts = Array.from(
        this.linesWhile((line) => line.startsWith(start), most),
        (line) => line.slice(start.length),
      );
      if (texts.length < least) {
        die(`Expected a '${keyword}' line, but read '${this.line() ?? ""}'`);
      }

      command.fields[keyword] = texts;
      if (keyword === "data") command.data = this.#payload(texts[0]!);
    }
    return command;
  }

  #payload(extent: ByteString): Uint8Array {
    const { size, delimiter } = /^(?:(?<size>\d+)|<<(?<delimiter>.+))$/s.exec(extent)?.groups ??
      die(`'data' needs a length or <<DELIMITER, not '${extent}'`);
    const data = delimiter === undefined ? this.bytes(Number(size)) : this.#textUpTo(delimiter);
    this.skipLineFeed();
    return data;
  }

  #textUpTo(delimiter: ByteString): Uint8Array {
    const text = joinLines(this.linesWhile((line) => line !== delimiter));
    return this.line() === delimiter
      ? fromByteString(text)
      : die(`The stream ends before the delimiter '${delimiter}'`);
  }

  /** The line feed that may follow data. */
  skipLineFeed(): void {
    if (this.#at === this.#buffer.length) this.#fill();
    if (this.#buffer[this.#at] === 10) this.#at++;
  }
}

class Importer {
  readonly cli: Cli;
  readonly input = new Input();
  readonly marks = new Map<number, ObjectId>();
  readonly branches = new Map<ByteString, Branch>();
  readonly tags = new Map<ByteString, ObjectId>();
  force = false;
  dateFormat = "raw";
  exportMarks: ByteString | undefined;
  /** Stays set if a file of marks cannot be read, which must then not be overwritten. */
  isReadingMarks = false;
  needsDone = false;

  constructor(cli: Cli) {
    this.cli = cli;
    const { objects, config, fsync } = cli.repo;
    this.#store = new ObjectBatch(objects, {
      fsync,
      unpackLimit: config.int("fastimport.unpacklimit") ?? config.int("transfer.unpacklimit", 100),
    });
  }

  readonly #store: ObjectBatch;
  /** Whether the stream may name files to read and write. */
  allowsFiles = false;

  /** Gives an object the mark that its command asks for. */
  #setMark({ fields }: Command, id: ObjectId): void {
    const mark = fields.mark?.[0];
    if (mark === undefined) return;
    if (!/^:\d+$/.test(mark)) die(`'${mark}' is not a mark; write a colon and a number`);
    this.marks.set(Number(mark.slice(1)), id);
  }

  #object(text: ByteString): ObjectId {
    if (text.startsWith(":")) {
      return this.marks.get(Number(text.slice(1))) ??
        die(`The stream has not defined the mark ${text}`);
    }
    if (/^[0-9a-f]{40}([0-9a-f]{24})?$/.test(text)) return text;
    return die(`'${text}' is neither a mark nor an object ID`);
  }

  #commitish(text: ByteString): ObjectId {
    if (text.startsWith(":")) return this.#object(text);
    const branch = this.branches.get(text);
    if (branch?.tip !== undefined) return branch.tip;
    const known = this.cli.tryRevision(text);
    const commit = known === undefined ? undefined : peelTo(this.#store, known, "commit");
    return commit ?? die(`'${text}' names no branch, mark or commit`);
  }

  #ident(text: ByteString): ByteString {
    const end = text.lastIndexOf("> ");
    if (end < 0) die(`An identity needs an address between '<' and '>': ${text}`);
    const date = text.slice(end + 2);
    let when: ByteString;
    if (this.dateFormat.startsWith("raw")) {
      if (!/^\d+ [+-]\d{4}$/.test(date)) {
        die(`'${date}' is not seconds and a zone, in the identity ${text}`);
      }
      when = date;
    } else if (this.dateFormat === "now") {
      when = /> (\d+ [+-]\d+)$/.exec(this.cli.ident("committer", { strict: false }))![1]!;
    } else {
      const parsed = parseDate(date);
      if (parsed === undefined) {
        die(`'${date}' is not a date as in an email, in the identity ${text}`);
      }
      when = `${parsed.time} ${parsed.zone}`;
    }
    const who = text.slice(0, end + 1);
    return `${who.startsWith("<") ? ` ${who}` : who} ${when}`;
  }

  /** A new branch at what a `from` line names; an empty one without the line or for the zero ID. */
  #branchAt(from: ByteString | undefined): Branch {
    const isDeleted = ZERO_ID.test(from ?? "");
    const tip = from === undefined || isDeleted
      ? undefined
      : this.#commitish(from.replace(/\^0$/, ""));
    const id = tip && peelTo(this.#store, tip, "tree");
    return { tip, isDeleted, root: { mode: MODE_TREE, id, children: id ? undefined : new Map() } };
  }

  #setBranch(name: ByteString, branch: Branch): void {
    if (!this.branches.has(name) && !isRefName(name, { oneLevel: true })) {
      die(`'${name}' is not allowed as the name of a branch`);
    }
    this.branches.set(name, branch);
    if (branch.isDeleted) this.tags.delete(name.replace(/^refs\/tags\//, ""));
  }

  #children(node: Node): Map<ByteString, Node> {
    if (node.children === undefined) {
      node.children = new Map(
        readTree(this.#store, node.id!).map((entry) => [
          entry.name,
          { mode: entry.mode, id: entry.id, children: undefined },
        ]),
      );
    }
    return node.children;
  }

  #find(root: Node, path: ByteString): Node | undefined {
    let at: Node | undefined = root;
    if (path === "") return root;
    for (const part of path.split("/")) {
      if (at === undefined || !isTreeMode(at.mode)) return undefined;
      at = this.#children(at).get(part);
    }
    return at;
  }

  #put(root: Node, path: ByteString, node: Node): void {
    if (path === "") {
      root.id = node.id;
      root.children = node.children;
      return;
    }
    const parts = path.split("/");
    if (
      parts.some((part) =>
        part === "" || part === "." || part === ".." || part.toLowerCase() === ".git"
      )
    ) {
      die(`A repository may not contain the path '${path}'`);
    }
    let at = root;
    for (const part of parts.slice(0, -1)) {
      const children = this.#children(at);
      at.id = undefined;
      let next = children.get(part);
      if (next === undefined || !isTreeMode(next.mode)) {
        next = { mode: MODE_TREE, id: undefined, children: new Map() };
        children.set(part, next);
      }
      at = next;
    }
    this.#children(at).set(parts.at(-1)!, node);
    at.id = undefined;
  }

  #remove(root: Node, path: ByteString): void {
    if (path === "") {
      root.id = undefined;
      root.children = new Map();
      return;
    }
    const parts = path.split("/");
    const trail: Node[] = [root];
    for (const part of parts.slice(0, -1)) {
      const next = this.#children(trail.at(-1)!).get(part);
      if (next === undefined || !isTreeMode(next.mode)) return;
      trail.push(next);
    }
    if (!this.#children(trail.at(-1)!).delete(parts.at(-1)!)) return;
    for (const node of trail) node.id = undefined;
    // Directories that became empty go too.
    for (let i = trail.length - 1; i > 0; i--) {
      if (trail[i]!.children!.size > 0) break;
      this.#children(trail[i - 1]!).delete(parts[i - 1]!);
    }
  }

  #copy(node: Node): Node {
    return {
      mode: node.mode,
      id: node.id,
      children: node.id !== undefined || node.children === undefined
        ? undefined
        : new Map([...node.children].map(([name, child]) => [name, this.#copy(child)])),
    };
  }

  #writeTree(node: Node): ObjectId {
    if (node.id !== undefined) return node.id;
    const entries = [...node.children!].filter(([, child]) =>
      !(isTreeMode(child.mode) && child.id === undefined && child.children?.size === 0)
    ).map(([name, child]) => ({
      name,
      mode: child.mode,
      id: isTreeMode(child.mode) ? this.#writeTree(child) : child.id!,
    })).sort((a, b) => {
      const x = isTreeMode(a.mode) ? `${a.name}/` : a.name,
        y = isTreeMode(b.mode) ? `${b.name}/` : b.name;
      return x < y ? -1 : x > y ? 1 : 0;
    });
    node.id = this.#store.write("tree", formatTree(entries));
    return node.id;
  }

  #path(text: ByteString, end: boolean): { path: ByteString; rest: ByteString } {
    const quoted = unquotePath(text);
    if (quoted !== undefined) {
      return { path: quoted.path, rest: trimSpaceStart(text.slice(quoted.end)) };
    }
    if (end) return { path: text, rest: "" };
    const space = text.indexOf(" ");
    return space < 0
      ? { path: text, rest: "" }
      : { path: text.slice(0, space), rest: text.slice(space + 1) };
  }

  /** The node that the first two fields of an `M` line describe; none for an empty folder. */
  #described(modeText: ByteString, source: ByteString, line: ByteString): Node | undefined {
    const { mode, type } = FILE_KINDS.find(({ spelling }) => spelling.test(modeText)) ??
      die(`Unknown file mode in '${line}'`);
    const id = source === "inline"
      ? this.#store.write("blob", this.input.command("inline").data)
      : this.#object(source);

    const node = { mode, id, children: undefined };
    if (id === this.#store.algorithm.emptyTree) return type === "tree" ? undefined : node;
    return type === undefined || this.#store.describe(id)?.type === type
      ? node
      : die(`The object of '${line}' is missing, or is not a ${type}`);
  }

  /** Translates a `C`, `D`, `M` or `R` line into paths and their new nodes. No node deletes. */
  #assignments({ root }: Branch, line: ByteString): [ByteString, Node | undefined][] {
    const lastPath = (text: ByteString) => this.#path(text, true).path;
    const { mode, source, target } =
      /^M (?<mode>\d+) (?<source>[^ ]+) (?<target>.*)$/s.exec(line)?.groups ?? {};
    if (target !== undefined) return [[lastPath(target), this.#described(mode!, source!, line)]];
    if (line[0] === "M") die(`Expected 'M MODE OBJECT PATH', but read '${line}'`);

    const { path, rest } = this.#path(line.slice(2), line[0] === "D");
    const assignments: [ByteString, Node | undefined][] = line[0] === "C"
      ? []
      : [[path, undefined]];
    if (line[0] !== "D") {
      const original = this.#find(root, path) ?? die(`The branch has no file ${path}`);
      assignments.push([lastPath(rest), this.#copy(original)]);
    }
    return assignments;
  }

  #note(branch: Branch, line: ByteString): void {
    const [, source = "", target = ""] = line.split(" ");
    const id = source === "inline"
      ? this.#store.write("blob", this.input.command("inline").data)
      : this.#object(source);
    const commit = this.#commitish(target);
    if (/^0+$/.test(id)) this.#remove(branch.root, commit);
    else this.#put(branch.root, commit, { mode: 0o100644, id, children: undefined });
  }

  /** Applies the lines that end a commit to a branch, and returns the tree that results. */
  #editedTree(branch: Branch): ObjectId {
    for (const line of this.input.linesWhile((line) => WITHIN_COMMIT.test(line))) {
      if (/^[CDMR] /.test(line)) {
        for (const [path, node] of this.#assignments(branch, line)) {
          if (node === undefined) this.#remove(branch.root, path);
          else this.#put(branch.root, path, node);
        }
      } else if (line === "deleteall") {
        Object.assign(branch.root, { id: undefined, children: new Map() });
      } else if (line.startsWith("N ")) this.#note(branch, line);
      else this.#query(line, branch);
    }
    return this.#writeTree(branch.root);
  }

  commit(name: ByteString): void {
    const command = this.input.command("commit");
    const { from: [from] = [], merge = [], author = [], committer = [], encoding = [] } =
      command.fields;
    const base = (from === undefined && this.branches.get(name)) || this.#branchAt(from);
    const parents = [...base.tip ? [base.tip] : [], ...merge.map((text) => this.#commitish(text))];
    const people = [...author, ...committer].map((text) => this.#ident(text));

    const stranger = parents.find((id) => this.#store.describe(id)?.type !== "commit");
    if (stranger !== undefined) die(`The parent ${stranger} is not a commit`);

    const commit: Commit = {
      author: people[0]!,
      committer: people.at(-1)!,
      extra: encoding.map((value) => ["encoding", value]),
      message: toByteString(command.data),
      parents,
      tree: this.#editedTree(base),
    };
    // This format exists to carry over the faults of an old history.
    const tip = this.dateFormat === "raw-permissive"
      ? this.#store.write("commit", formatCommit(commit))
      : writeCommit(this.#store, commit);
    this.#setBranch(name, { tip, root: base.root });
    this.#setMark(command, tip);
  }

  #query(line: ByteString, branch?: Branch): boolean {
    const { cli } = this;
    if (line.startsWith("cat-blob ")) {
      const id = this.#object(line.slice(9));
      const object = this.#store.read(id);
      if (object === undefined) cli.out(`${id} missing\n`);
      else {
        cli.out(`${id} ${object.type} ${object.data.length}\n`);
        cli.out(object.data);
        cli.out("\n");
      }
      cli.flush();
      return true;
    }
    if (line.startsWith("get-mark :")) {
      const id = this.marks.get(Number(line.slice(10)));
      cli.out(`${id ?? die("The stream has not defined this mark")}\n`);
      cli.flush();
      return true;
    }
    if (line.startsWith("ls ")) {
      let rest = line.slice(3);
      let root = branch?.root;
      if (!rest.startsWith('"')) {
        const space = rest.indexOf(" ");
        const id = this.#object(rest.slice(0, space));
        root = { mode: MODE_TREE, id: peelTo(this.#store, id, "tree"), children: undefined };
        rest = rest.slice(space + 1);
      }
      const { path } = this.#path(rest, true);
      const node = root === undefined ? undefined : this.#find(root, path);
      if (node === undefined) cli.out(`missing ${quotePath(path)}\n`);
      else {
        const id = isTreeMode(node.mode) ? this.#writeTree(node) : node.id!;
        const type = isTreeMode(node.mode) ? "tree" : node.mode === 0o160000 ? "commit" : "blob";
        cli.out(`${node.mode.toString(8).padStart(6, "0")} ${type} ${id}\t${quotePath(path)}\n`);
      }
      cli.flush();
      return true;
    }
    return false;
  }

  tag(name: ByteString): void {
    const command = this.input.command("tag");
    const { from: [from = ""] = [], tagger: [tagger] = [] } = command.fields;
    const object = from.startsWith(":")
      ? this.#object(from)
      : this.branches.get(from)?.tip ?? this.cli.tryRevision(from) ??
        die(`'${from}' names no branch, mark or commit`);

    const id = this.#store.write(
      "tag",
      formatTag({
        message: toByteString(command.data),
        object,
        tag: name,
        tagger: tagger === undefined ? "" : this.#ident(tagger),
        type: this.#store.describe(object)?.type ?? die(`Cannot find an object named '${object}'`),
      }),
    );
    this.tags.set(name, id);
    this.#setMark(command, id);
  }

  reset(name: ByteString): void {
    this.#setBranch(name, this.#branchAt(this.input.command("reset").fields.from![0]));
  }

  feature(text: ByteString): void {
    if (text === "done") this.needsDone = true;
    else if (text === "force") this.force = true;
    else if (text.startsWith("date-format=")) this.dateFormat = text.slice(12);
    else if (/^(ex|im)port-marks/.test(text) && !this.allowsFiles) {
      die(
        `The stream asks for '${text.split("=")[0]}', which touches files; pass ` +
          "--allow-unsafe-features if you trust it",
      );
    } else if (text.startsWith("export-marks=")) this.exportMarks = text.slice(13);
    else if (text.startsWith("import-marks=") || text.startsWith("import-marks-if-exists=")) {
      this.isReadingMarks = true;
      this.restoreMarks(text.slice(text.indexOf("=") + 1), text.startsWith("import-marks="));
      this.isReadingMarks = false;
    } else if (
      !["cat-blob", "ls", "get-mark", "notes", "relative-marks", "no-relative-marks"].includes(text)
    ) {
      die(`The stream asks for the unknown feature '${text}'`);
    }
  }

  restoreMarks(file: ByteString, must: boolean): void {
    const text = readTextIfAny(this.cli.fileArgument(file));
    if (text === undefined) {
      if (must) die(`Cannot read '${file}': the file is missing`);
      return;
    }
    for (const line of text.split("\n")) {
      if (line === "") continue;
      const match = /^:(\d+) ([0-9a-f]{40}(?:[0-9a-f]{24})?)$/.exec(line);
      if (match === null) die(`The file of marks has a malformed line: ${line}`);
      this.marks.set(Number(match[1]), match[2]!);
    }
  }

  /** The commands other than queries, by their first word, with its space if more must follow. */
  readonly #handlers = new Map<string, (argument: ByteString) => unknown>([
    ["alias", () => {
      const command = this.input.command("alias");
      this.#setMark(command, this.#commitish(command.fields.to![0]!));
    }],
    ["blob", () => {
      const command = this.input.command("blob");
      this.#setMark(command, this.#store.write("blob", command.data));
    }],
    ["checkpoint", () => this.save()],
    ["commit ", (name) => this.commit(name)],
    ["feature ", (text) => this.feature(text)],
    ["progress ", (text) => {
      this.cli.out(`progress ${text}\n`);
      this.cli.flush();
    }],
    ["reset ", (name) => this.reset(name)],
    ["tag ", (name) => this.tag(name)],
  ]);

  run(): void {
    for (const line of this.input.linesWhile((line) => line !== "done")) {
      const [word] = /^[^ ]* ?/.exec(line)!;
      const handler = this.#handlers.get(word);
      if (handler !== undefined) handler(line.slice(word.length));
      else if (!IGNORED.test(line) && !this.#query(line)) die(`There is no command '${line}'`);
    }
    if (this.needsDone && this.input.line() === undefined) die("The stream ends without 'done'");
  }

  /** The values that the stream has given to refs so far. Only a branch that moves is guarded. */
  #wishes(): { name: ByteString; newId: ObjectId; isGuarded: boolean }[] {
    const { zero } = this.#store.algorithm;
    const branches = [...this.branches].filter(([, { tip, isDeleted }]) => tip ?? isDeleted);
    return [
      ...branches.map(([name, { tip = zero }]) => ({ name, newId: tip, isGuarded: tip !== zero })),
      ...[...this.tags].map(([tag, newId]) => ({
        name: `refs/tags/${tag}`,
        newId,
        isGuarded: false,
      })),
    ];
  }

  /** Writes refs and marks. Returns whether a branch was refused. */
  save(): boolean {
    const store = this.#store;
    const { refs, algorithm: { zero } } = this.cli.repo;
    const keepsHistory = (oldId: ObjectId, newId: ObjectId) =>
      oldId === zero ||
      ([oldId, newId].every((id) => store.describe(id)?.type === "commit") &&
        isAncestor(store, oldId, newId));

    // A tag overrides a branch of its name.
    const wishes = new Map(this.#wishes().map((wish) => [wish.name, wish]));
    const changes = [...wishes.values()].map((wish) => ({
      ...wish,
      oldId: refs.id(wish.name) ?? zero,
    })).filter(({ oldId, newId }) => oldId !== newId);
    const refused = new Set(
      changes.filter(({ isGuarded, oldId, newId }) =>
        isGuarded && !this.force && !keepsHistory(oldId, newId)
      ),
    );

    store.flush();
    for (const { name, newId } of changes.filter((change) => !refused.has(change))) {
      refs.update({ name, newId, message: "fast-import" });
    }
    this.saveMarks();

    for (const { name, oldId, newId } of refused) {
      this.cli.warn(
        `Leaving ${name} at ${oldId}, which is not an ancestor of ${newId}; pass --force to move it`,
      );
    }
    return refused.size > 0;
  }

  /** Writes the marks, if a file is named for them, after the objects that they name. */
  saveMarks(): void {
    if (this.exportMarks === undefined) return;
    this.#store.flush();
    const rows = [...this.marks].sort((a, b) => a[0] - b[0]);
    writeFile(
      this.cli.fileArgument(this.exportMarks),
      rows.map(([mark, id]) => `:${mark} ${id}\n`).join(""),
    );
  }
}

const OPTIONS: OptionSpecs = [
  { names: ["active-branches"], kind: "value", unread: "harmless" },
  { names: ["allow-unsafe-features"] },
  { names: ["big-file-threshold"], kind: "value", unread: "harmless" },
  { names: ["cat-blob-fd"], kind: "value", unread: "refused" },
  { names: ["date-format"], kind: "value" },
  { names: ["depth"], kind: "value", unread: "harmless" },
  { names: ["done"] },
  { names: ["export-marks"], kind: "value" },
  { names: ["export-pack-edges"], kind: "value", unread: "refused" },
  { names: ["force"] },
  { names: ["import-marks"], kind: "value" },
  { names: ["import-marks-if-exists"], kind: "value" },
  { names: ["max-pack-size"], kind: "value", unread: "harmless" },
  { names: ["quiet"], unread: "harmless" },
  { names: ["relative-marks"] },
  { names: ["rewrite-submodules-from"], kind: "list", unread: "refused" },
  { names: ["rewrite-submodules-to"], kind: "list", unread: "refused" },
  { names: ["stats"], unread: "harmless" },
];

/** `git fast-import` */
export function run(cli: Cli, args: ByteString[]): number {
  const o = parseOptions(
    cli,
    args,
    OPTIONS,
    "git fast-import [options] < STREAM",
  );
  const run = new Importer(cli);
  run.force = o.flag("force");
  run.allowsFiles = o.flag("allow-unsafe-features");
  run.needsDone = o.flag("done");
  run.dateFormat = o.text("date-format") ?? "raw";
  run.exportMarks = o.text("export-marks");
  if (o.text("import-marks") !== undefined) run.restoreMarks(o.text("import-marks")!, true);
  if (o.text("import-marks-if-exists") !== undefined) {
    run.restoreMarks(o.text("import-marks-if-exists")!, false);
  }
  try {
    run.run();
  } catch (error) {
    // With the marks so far, a corrected stream can go on from here.
    if (error instanceof Exit && run.marks.size > 0 && !run.isReadingMarks) run.saveMarks();
    throw error;
  }
  return run.save() ? 1 : 0;
}
