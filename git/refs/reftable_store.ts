/**
 * Refs in a stack of reftables: `reftable/tables.list` names the files, oldest first, and each
 * transaction adds one under the lock of that list.
 *
 * @module
 */
import { type ByteString, compareByteStrings, joinLines } from "../_bytes.ts";
import {
  baseName,
  directoriesAbove,
  exists,
  isKnownAbsent,
  readFileIfAny,
  readTextIfAny,
  removeFile,
  writeFileAtomically,
} from "../_files.ts";
import { corrupt } from "../errors.ts";
import { LockFile } from "../lock_file.ts";
import { isPrivateRef, isRefName } from "./ref_name.ts";
import { FileRefStore, type RefEntry, type RefLock, type RefValue } from "./ref_store.ts";
import type { ReflogEntry } from "./reflog.ts";
import { formatReftable, logKey, parseReftable, type Reftable } from "./reftable.ts";

/** Tables are merged up to so many records, which fit one block. */
const MAX_MERGED_RECORDS = 20_000;
const MAX_READ_ATTEMPTS = 5;

function merged(tables: readonly Reftable[]): Reftable {
  return {
    minUpdateIndex: tables[0]?.minUpdateIndex ?? 0,
    maxUpdateIndex: tables.at(-1)?.maxUpdateIndex ?? 0,
    refs: new Map(tables.flatMap(({ refs }) => [...refs])),
    logs: new Map(tables.flatMap(({ logs }) => [...logs])),
  };
}

class Stack {
  readonly #directory: ByteString;
  readonly #store: FileRefStore;
  #tables = new Map<ByteString, Reftable>();
  #view = merged([]);
  #open: { lock: LockFile; table: Reftable; holders: number } | undefined;

  constructor(gitDir: ByteString, store: FileRefStore) {
    this.#directory = `${gitDir}/reftable`;
    this.#store = store;
  }

  /** All tables as one. */
  get view(): Reftable {
    for (let attempt = 0; attempt < MAX_READ_ATTEMPTS; attempt++) {
      const names = (readTextIfAny(`${this.#directory}/tables.list`) ?? "").split("\n").filter(
        Boolean,
      ).map(baseName);
      if (names.join() === [...this.#tables.keys()].join()) return this.#view;
      const found = names.map((name) =>
        this.#tables.get(name) ?? readFileIfAny(`${this.#directory}/${name}`)
      );
      // Another process may just have merged some.
      if (found.includes(undefined)) continue;
      this.#tables = new Map(
        found.map((
          table,
          i,
        ) => [
          names[i]!,
          table instanceof Uint8Array ? parseReftable(table, this.#store.algorithm) : table!,
        ]),
      );
      return this.#view = merged([...this.#tables.values()]);
    }
    throw corrupt(`a table that ${this.#directory}/tables.list names is missing`);
  }

  /** Locks the stack and gives the next table, which is written when its last holder lets go. */
  hold(): Disposable & { table: Reftable } {
    if (this.#open === undefined) {
      using guard = new DisposableStack();
      const lock = guard.use(
        LockFile.takeIn(`${this.#directory}/tables.list`, this.#store.options.lockTimeoutMs ?? 100),
      );
      const next = this.view.maxUpdateIndex + 1;
      this.#open = {
        lock,
        holders: 0,
        table: { ...merged([]), minUpdateIndex: next, maxUpdateIndex: next },
      };
      guard.move();
    }
    const open = this.#open;
    open.holders++;
    return {
      table: open.table,
      [Symbol.dispose]: () => {
        if (--open.holders > 0) return;
        this.#open = undefined;
        using lock = open.lock;
        this.#append(open.table, lock);
      },
    };
  }

  /** Adds a table, merged with those before it until each is twice the size of the next. */
  #append(table: Reftable, lock: LockFile): void {
    const size = ({ refs, logs }: Reftable) => refs.size + logs.size;
    if (size(table) === 0) return;
    const kept = [...this.#tables.keys()], dropped: ByteString[] = [];
    for (const [name, older] of [...this.#tables].reverse()) {
      if (
        size(older) > 2 * size(table) || size(older) + size(table) > MAX_MERGED_RECORDS ||
        exists(`${this.#directory}/${name}.lock`)
      ) break;
      table = merged([older, table]);
      dropped.push(kept.pop()!);
    }
    const range = [table.minUpdateIndex, table.maxUpdateIndex].map((index) =>
      `0x${index.toString(16).padStart(12, "0")}`
    );
    const name = `${range.join("-")}-${crypto.randomUUID().slice(0, 8)}.ref`;
    const { fsync = true } = this.#store.options;
    writeFileAtomically(
      `${this.#directory}/${name}`,
      formatReftable(table, this.#store.algorithm),
      { fsync },
    );
    lock.write(joinLines([...kept, name]));
    lock.commit(fsync);
    for (const old of dropped) removeFile(`${this.#directory}/${old}`);
  }
}

/** The state of an unfinished operation stays in files. */
function staysFile(name: ByteString): boolean {
  return !name.includes("/") && name !== "HEAD" && name !== "ORIG_HEAD";
}

class ReftableStore extends FileRefStore {
  readonly #shared = new Stack(this.commonDir, this);
  readonly #own = this.gitDir === this.commonDir ? this.#shared : new Stack(this.gitDir, this);

  #stack(name: ByteString): Stack {
    return isPrivateRef(name) ? this.#own : this.#shared;
  }

  #names(of: (view: Reftable) => Iterable<ByteString>): ByteString[] {
    return [...new Set([...of(this.#shared.view), ...of(this.#own.view)])].sort();
  }

  #put(name: ByteString, value: RefValue | undefined): void {
    using held = this.#stack(name).hold();
    const id = value?.kind === "id" ? value.id : undefined, peeled = id && this.options.peel?.(id);
    held.table.refs.set(name, {
      updateIndex: held.table.minUpdateIndex,
      value,
      peeled: peeled === id ? undefined : peeled,
    });
  }

  #logRecords(name: ByteString): [ByteString, ReflogEntry | undefined][] {
    return [...this.#stack(name).view.logs].filter(([key, entry]) =>
      entry && key.startsWith(`${name}\0`)
    ).sort(([a], [b]) => compareByteStrings(b, a));
  }

  override read(name: ByteString): RefValue | undefined {
    return (staysFile(name) ? super.read(name) : undefined) ??
      this.#stack(name).view.refs.get(name)?.value;
  }

  override list(prefix: ByteString = "refs/"): RefEntry[] {
    return this.#names(({ refs }) =>
      refs.keys().filter((name) => name.startsWith(prefix) && name.startsWith("refs/"))
    ).flatMap((name) => {
      const value = this.read(name), id = this.id(name);
      if (value === undefined) return [];
      return {
        name,
        id: id ?? this.algorithm.zero,
        ...(value.kind === "symbolic" && { symbolic: value.target }),
        ...((id === undefined || !isRefName(name)) && { broken: true }),
      };
    });
  }

  override conflict(
    name: ByteString,
    except: ReadonlySet<ByteString> = new Set(),
  ): ByteString | undefined {
    return [
      ...directoriesAbove(name).filter((above) => this.exists(above)),
      ...this.list(`${name}/`).map((ref) => ref.name),
    ].find((other) => !except.has(other));
  }

  override lockRef(name: ByteString): RefLock {
    if (staysFile(name)) return super.lockRef(name);
    const held = new DisposableStack();
    held.use(this.#stack(name).hold());
    let next: RefValue | undefined;
    return {
      prepare: (value) => void (next = value),
      commit: () => {
        this.#put(name, next);
        held.dispose();
      },
      [Symbol.dispose]: () => held.dispose(),
    };
  }

  override readLog(name: ByteString): ReflogEntry[] | undefined {
    const entries = this.#logRecords(name).map(([, entry]) => entry!);
    // An entry from nothing to nothing only says that the log exists.
    return entries.length === 0
      ? undefined
      : entries.filter(({ oldId, newId }) => /[^0]/.test(oldId + newId));
  }

  override hasLog(name: ByteString): boolean {
    return this.#logRecords(name).length > 0;
  }

  override logNames(): ByteString[] {
    return this.#names(({ logs }) => logs.keys().map((key) => key.split("\0")[0]!)).filter((name) =>
      this.hasLog(name)
    );
  }

  protected override addToLog(name: ByteString, entries: readonly ReflogEntry[]): void {
    using held = this.#stack(name).hold();
    const { table } = held, { zero } = this.algorithm;
    for (
      const entry of entries.length > 0
        ? entries
        : [{ oldId: zero, newId: zero, who: " <> 0 +0000", message: "" }]
    ) {
      if (table.logs.has(logKey(name, table.maxUpdateIndex))) table.maxUpdateIndex++;
      table.logs.set(logKey(name, table.maxUpdateIndex), entry);
    }
  }

  override writeLog(name: ByteString, entries: readonly ReflogEntry[]): void {
    using _together = this.#stack(name).hold();
    this.deleteLog(name);
    this.addToLog(name, entries);
  }

  override deleteLog(name: ByteString): void {
    using held = this.#stack(name).hold();
    for (const [key] of this.#logRecords(name)) held.table.logs.set(key, undefined);
  }

  /** Nothing is loose: tables are merged as they are added. */
  override pack(): void {}
}

/** Opens the refs of a Git directory in the format that it has. */
export function openRefStore(...args: ConstructorParameters<typeof FileRefStore>): FileRefStore {
  return !isKnownAbsent(`${args[1]}/reftable`) && exists(`${args[1]}/reftable/tables.list`)
    ? new ReftableStore(...args)
    : new FileRefStore(...args);
}
