// Reads commits from the change log, and passes them through a slot's plugin one change at a time.
import type { Buffer } from "node:buffer";
import { SqlError } from "../sql_error.ts";
import type { Slot } from "../state/change_feed.ts";
import {
  type Change,
  changeRows,
  type Commit,
  commitOf,
  commitsFrom,
} from "../state/change_log.ts";
import type { Forest } from "../storage/versions.ts";
import type { ReplicationContext } from "./context.ts";
import type { Plugin, PluginOption, Sink } from "./plugin.ts";
import { findPlugin } from "./plugins.ts";
import { parseRelation, type TypedRelation } from "./relation.ts";

const MAX_KNOWN_RELATIONS = 1_000;

export interface Output {
  lsn: number;
  data: string | Buffer;
  /** Whether it only prepares the next message. */
  isPreamble: boolean;
}

/** The commits from an LSN on. */
export function* commitsOf(forest: Forest, fromLsn: number): Generator<Commit, void> {
  for (let cursor = commitsFrom(forest, fromLsn), row; (row = cursor.next());) yield commitOf(row);
}

export class Decoder {
  readonly #backend: ReplicationContext;
  readonly #plugin: Plugin;
  /** Plugins know a table's definition by its identity. */
  readonly #relations = new Map<string, TypedRelation>();
  readonly #written: Output[] = [];
  #lsn = 0;

  constructor(
    backend: ReplicationContext,
    slot: Slot,
    options: readonly PluginOption[],
    warn: Sink["warn"] = (...notice) => backend.notice("WARNING", ...notice),
  ) {
    this.#backend = backend;
    const write: Sink["write"] = (data, isPreamble = false) => {
      this.#written.push({ lsn: this.#lsn, data, isPreamble });
    };
    try {
      this.#plugin = new (findPlugin(slot.plugin))(backend, options, { write, warn });
    } catch (error) {
      if (error instanceof SqlError) {
        error.fields.where =
          `slot "${slot.name}", output plugin "${slot.plugin}", in the startup callback`;
      }
      throw error;
    }
  }

  get isBinary(): boolean {
    return this.#plugin.isBinary;
  }

  /** Yields the messages for each step of a commit, also where there are none, so that the caller can pause. */
  *decode(forest: Forest, commit: Commit): Generator<Output[], void> {
    const isTransaction = commit.xid !== 0;
    const relations = commit.relations.map((json) => this.#relation(json));
    this.#lsn = commit.firstLsn;
    if (isTransaction) this.#plugin.begin(commit);

    for (const { rowId: lsn, values } of changeRows(forest, commit)) {
      this.#lsn = lsn;
      this.#pass(values as Change, commit, relations);
      yield this.#written.splice(0);
    }

    this.#lsn = commit.endLsn;
    if (isTransaction) this.#plugin.commit(commit);
    yield this.#written.splice(0);
  }

  #pass(change: Change, commit: Commit, all: TypedRelation[]): void {
    const lsn = this.#lsn;
    if (change[0] === "message") {
      const [, prefix, content] = change;
      this.#plugin.message?.({ lsn, isTransactional: commit.xid !== 0, prefix, content }, commit);
    } else if (change[0] === "truncate") {
      const [, indexes, cascade, restart] = change;
      const relations = indexes.map((index) => all[index]!);
      this.#plugin.truncate?.({ lsn, relations, cascade, restart }, commit);
    } else {
      const [kind, index, old, row, oldVerdicts, verdicts] = change;
      const relation = all[index]!;
      this.#plugin.row({ kind, lsn, relation, old, row, oldVerdicts, verdicts }, commit);
    }
  }

  #relation(json: string): TypedRelation {
    let relation = this.#relations.get(json);
    if (relation) return relation;
    if (this.#relations.size === MAX_KNOWN_RELATIONS) this.#relations.clear();
    this.#relations.set(json, relation = parseRelation(this.#backend, json));
    return relation;
  }
}
