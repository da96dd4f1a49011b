/**
 * Small random histories for `git fast-import`, full of renames, changes of type and criss-cross
 * merges.
 *
 * @module
 */
import { randomIntegers } from "../../_internal/testing/random.ts";

interface File {
  mode: string;
  data: string;
}
type Tree = Map<string, File>;

const DIRECTORIES = ["", "a/", "b/", "a/x/", "a/y/", "lib/", "lib/deep/er/", "new/", "new/x/"];
const NAMES = ["one", "two", "three.c", "four.h", "five.txt", "six", "x", "y", "a"];
const WORDS = ["alpha", "beta", "gamma", "delta", "}", "", "  return;", "epsilon", "\tzeta"];

/** One history: a base, sides that grow apart, maybe merges of them, and sides that go on. */
export class RandomHistory {
  readonly next: (below: number) => number;
  readonly name: string;
  stream = "";
  commits = 0;

  constructor(seed: number) {
    this.next = randomIntegers(seed);
    this.name = `h${seed}`;
  }

  pick<T>(list: readonly T[]): T {
    return list[this.next(list.length)]!;
  }

  lines(count: number): string[] {
    return Array.from(
      { length: count },
      () => this.next(3) === 0 ? this.pick(WORDS) : `${this.pick(WORDS)} ${this.next(40)}`,
    );
  }

  path(): string {
    return this.pick(DIRECTORIES) + this.pick(NAMES);
  }

  content(): string {
    const kind = this.next(24);
    if (kind === 0) return "";
    if (kind === 1) return `\0${this.next(5)}binary\n`;
    const text = this.lines(1 + this.next(30)).join("\n");
    return kind === 2 ? text : `${text}\n`;
  }

  /** Puts a file, and makes room for it. */
  put(tree: Tree, path: string, file: File): void {
    for (const other of [...tree.keys()]) {
      if (other.startsWith(`${path}/`) || path.startsWith(`${other}/`)) tree.delete(other);
    }
    tree.set(path, file);
  }

  start(): Tree {
    const tree: Tree = new Map();
    for (let n = 4 + this.next(14); n > 0; n--) {
      this.put(tree, this.path(), { mode: "100644", data: this.content() });
    }
    return tree;
  }

  /** The same file with other content. */
  edited(file: File): File {
    if (file.mode === "120000") return { ...file, data: this.pick(NAMES) };
    if (file.mode === "160000") return { ...file, data: `${1 + this.next(3)}`.repeat(40) };
    return { ...file, data: this.edit(file.data) };
  }

  edit(data: string): string {
    const lines = data.split("\n");
    for (let n = 1 + this.next(3); n > 0; n--) {
      const at = this.next(lines.length);
      const kind = this.next(3);
      if (kind === 0) lines[at] = this.lines(1)[0]!;
      else if (kind === 1) lines.splice(at, 0, ...this.lines(1 + this.next(3)));
      else if (lines.length > 2) lines.splice(at, 1 + this.next(2));
    }
    return lines.join("\n");
  }

  change(tree: Tree): void {
    const paths = [...tree.keys()];
    if (paths.length === 0) {
      this.put(tree, this.path(), { mode: "100644", data: this.content() });
      return;
    }
    const path = this.pick(paths);
    const file = tree.get(path)!;
    const kind = this.next(20);
    if (kind < 6) tree.set(path, this.edited(file));
    else if (kind < 9) {
      tree.delete(path);
      this.put(tree, this.path(), this.next(2) === 0 ? file : this.edited(file));
    } else if (kind < 12) {
      // A directory, or most of it, goes elsewhere.
      const from = path.slice(0, path.lastIndexOf("/") + 1);
      const to = this.next(2) === 0 ? this.pick(DIRECTORIES) : `moved${this.next(2)}/`;
      if (from === "" && this.next(4) > 0) return;
      for (const inner of paths.filter((one) => one.startsWith(from))) {
        if (this.next(8) === 0) continue;
        const content = tree.get(inner);
        if (content === undefined) continue;
        tree.delete(inner);
        this.put(
          tree,
          to + inner.slice(from.length),
          this.next(4) === 0 ? this.edited(content) : content,
        );
      }
    } else if (kind < 14) tree.delete(path);
    else if (kind < 16) this.put(tree, this.path(), { mode: "100644", data: this.content() });
    else if (kind < 17) {
      if (!file.mode.startsWith("100")) return;
      tree.set(path, { ...file, mode: file.mode === "100755" ? "100644" : "100755" });
    } else if (kind < 18) this.put(tree, path, { mode: "120000", data: this.pick(NAMES) });
    else if (kind < 19) {
      this.put(tree, path, { mode: "160000", data: `${1 + this.next(3)}`.repeat(40) });
    } else {
      tree.delete(path);
      this.put(tree, `${path}/${this.pick(NAMES)}`, file);
    }
  }

  /** Adds a commit to the stream and returns its mark. */
  commit(tree: Tree, parents: string[]): string {
    const mark = `refs/heads/${this.name}/${++this.commits}`;
    const who = `A <a@example.com> ${1700000000 + this.commits * 60} +0000`;
    this.stream += `commit ${mark}\ncommitter ${who}\ndata 1\nx\n`;
    parents.forEach((parent, i) => this.stream += `${i === 0 ? "from" : "merge"} ${parent}\n`);
    this.stream += "deleteall\n";
    for (const [path, { mode, data }] of tree) {
      this.stream += mode === "160000"
        ? `M 160000 ${data} ${path}\n`
        : `M ${mode} inline ${path}\ndata ${data.length}\n${data}\n`;
    }
    this.stream += "\n";
    return mark;
  }

  grow(tree: Tree): Tree {
    const out: Tree = new Map(tree);
    for (let n = 1 + this.next(5); n > 0; n--) this.change(out);
    return out;
  }

  /** Pairs of commits to merge. */
  build(): [string, string][] {
    const base = this.start();
    const left = this.grow(base), right = this.grow(base);
    const root = this.commit(base, []);
    const a = this.commit(left, [root]), b = this.commit(right, [root]);
    const pairs: [string, string][] = [[a, b], [b, a]];
    if (this.next(2) === 0) {
      // Both sides merge each other, each in its own way: two merge bases.
      const c = this.commit(this.grow(left), [a, b]), d = this.commit(this.grow(right), [b, a]);
      pairs.push([c, d]);
      if (this.next(3) === 0) {
        const e = this.commit(this.grow(left), [c, d]), f = this.commit(this.grow(right), [d, c]);
        pairs.push([e, f]);
      }
    }
    return pairs;
  }
}
