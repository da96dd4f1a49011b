import type { Row } from "../plan/rows.ts";
import type { Scheduler } from "../state/scheduler.ts";
import { RowIdSet } from "../storage/row_id_set.ts";
import type { Snapshot } from "../storage/versions.ts";
import type { ExecutorContext } from "./context.ts";
import { Effects } from "./effects.ts";
import { Workspace } from "./workspace.ts";

/** The state of one run of a plan; `x` in generated code. */
export class Execution {
  /** Results that are reused, such as hash tables, each followed by the values it was computed for. */
  readonly memos: unknown[] = [];
  readonly scheduler: Scheduler;
  queued: Effects | undefined;
  #workspaces: Map<object, Workspace> | undefined;
  #changedRows: RowIdSet | undefined;
  #cleanups: (() => unknown)[] | undefined;

  constructor(
    readonly backend: ExecutorContext,
    readonly params: Row,
    readonly snapshot: Snapshot,
  ) {
    this.scheduler = backend.scheduler;
  }

  get effects(): Effects {
    return this.queued ??= new Effects(this.backend);
  }

  /** The ids of the rows that the statement itself has updated or deleted. */
  get changedRows(): RowIdSet {
    return this.#changedRows ??= new RowIdSet();
  }

  /** The empty workspace of a node. What the node kept when it was last opened is freed. */
  workspace(usage: Workspace["usage"]): Workspace {
    const all = this.#workspaces ??= new Map<object, Workspace>();
    if (!all.has(usage)) all.set(usage, new Workspace(this.backend, usage));
    return all.get(usage)!.clear();
  }

  onClose(cleanup: () => unknown): void {
    (this.#cleanups ??= []).push(cleanup);
  }

  close(): void {
    if (this.memos.length > 0) this.memos.length = 0;
    this.#workspaces?.forEach((workspace) => workspace.clear());
    this.#cleanups?.splice(0).forEach((cleanup) => cleanup());
  }
}
