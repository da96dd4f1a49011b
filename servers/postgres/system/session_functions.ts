// Functions about sessions, settings, sequences and locks.
import { microtask, preciseNow } from "../../../_internal/time.ts";
import { formatFloat } from "../types/float.ts";
import type { Privilege } from "../catalog/acl.ts";
import { checkSignal } from "../commands/databases.ts";
import { changeSettings } from "../commands/transactions.ts";
import { notify } from "../commands/utility.ts";
import { type Library, NULLABLE, STABLE, VOLATILE } from "../functions/library.ts";
import type { Sequences } from "../state/sequences.ts";
import { pausing, type Task } from "../state/wait.ts";
import { type LockMode, TABLE_LOCKS } from "../storage/locks.ts";
import { UNIX_EPOCH } from "../types/calendar.ts";
import type { Interval } from "../types/duration.ts";
import { SqlArray } from "../types/mod.ts";
import { definer } from "./catalog_functions.ts";
import type { SystemContext } from "./context.ts";
import { SqlError } from "../sql_error.ts";

const VOID = "";

function advisoryResource([first, second]: (number | bigint)[]): string {
  const halves = second === undefined ? [BigInt(first!) >> 32n, first!] : [first!, second];
  return `advisory ${halves.map((half) => BigInt.asUintN(32, BigInt(half))).join(" ")} ${
    second === undefined ? 1 : 2
  }`;
}

function lockForSession(
  backend: SystemContext,
  resource: string,
  mode: LockMode,
): boolean {
  return backend.replayLog.once(`lock ${mode.bit} ${resource}`, () => {
    const lock = { pid: backend.pid, resource, mode, outlivesTransaction: true };
    const isAcquired = backend.database.locks.tryAcquire(lock);
    if (isAcquired) backend.advisoryLocks.push(lock);
    return isAcquired;
  });
}

function unlock(backend: SystemContext, resource: string, mode: LockMode): boolean {
  return backend.replayLog.once(`unlock ${mode.bit} ${resource}`, () => {
    const index = backend.advisoryLocks.findIndex((lock) =>
      lock.resource === resource && lock.mode === mode
    );
    if (index >= 0) backend.database.locks.release(backend.advisoryLocks.splice(index, 1));
    else {backend.notice(
        "WARNING",
        "01000",
        `you don't own a lock of type ${mode === TABLE_LOCKS.share ? "Share" : "Exclusive"}Lock`,
      );}
    return index >= 0;
  });
}

function addAdvisoryVariant(library: Library, suffix: string, mode: LockMode): void {
  const add = (name: string, run: typeof unlock) =>
    definer(library, VOLATILE)(
      `${name}${suffix} -> bool`,
      (backend, ...args) => run(backend, advisoryResource(args), mode),
    );
  const acquire = ({ transaction }: SystemContext, args: number[]) =>
    transaction.acquire(advisoryResource(args), mode);
  add("pg_try_advisory_lock", lockForSession);
  add("pg_advisory_unlock", unlock);
  add("pg_try_advisory_xact_lock", ({ transaction }, ...lock) => transaction.tryAcquire(...lock));
  defineWaiting(library, `pg_advisory_xact_lock${suffix}`, acquire);
  defineWaiting(library, `pg_advisory_lock${suffix}`, function* (backend, args) {
    const { lockCount } = backend.transaction;
    yield* acquire(backend, args);
    lockForSession(backend, advisoryResource(args), mode);
    backend.transaction.releaseLocks(lockCount);
  });
}

function addAdvisoryLocks(library: Library): void {
  for (const keys of ["(int8)", "(int4, int4)"]) {
    addAdvisoryVariant(library, keys, TABLE_LOCKS.exclusive);
    addAdvisoryVariant(library, `_shared${keys}`, TABLE_LOCKS.share);
  }
  definer(library, VOLATILE)(
    "pg_advisory_unlock_all() -> void",
    ({ database, advisoryLocks, replayLog }) => {
      replayLog.once("unlock all", () => database.locks.release(advisoryLocks.splice(0)));
      return VOID;
    },
  );
}

/** Defines a function without a result that may wait. */
function defineWaiting(
  library: Library,
  call: string,
  run: (backend: SystemContext, args: number[]) => Task,
): void {
  library.generic(
    `${call} -> void`,
    ({ context }) =>
      pausing(context as SystemContext, function* (...args) {
        yield* run(context as SystemContext, args);
        return VOID;
      }),
    VOLATILE,
  );
}

function* sleep({ clock, replayLog, scheduler }: SystemContext, [seconds]: number[]): Task {
  const end = replayLog.once(sleep, () => clock.monotonic() + seconds! * 1000);
  while (clock.monotonic() < end) yield* scheduler.sleep(Math.ceil(end - clock.monotonic()));
}

/** The signal arrives once the calling statement ends or waits. One that is its own target waits for it. */
function* signal(backend: SystemContext, action: "cancel" | "close", pid: number): Task<boolean> {
  const target = backend.database.cluster.backends().find((one) => one.pid === pid);
  if (!target) {
    backend.notice("WARNING", "01000", `PID ${pid} is not a PostgreSQL backend process`);
    return false;
  }
  checkSignal(backend, target, action);
  microtask(() => target[action]());
  if (pid === backend.pid) yield* backend.scheduler.sleep(1);
  return true;
}

function sequencesFor(
  { sequences, names }: SystemContext,
  oid: number,
  ...privileges: Privilege[]
): Sequences {
  const sequence = names.catalog.find(oid);
  if (sequence?.kind === "sequence") names.rights.require(sequence, ...privileges);
  return sequences;
}

export function addSessionFunctions(library: Library): void {
  const [stable, volatile] = [definer(library), definer(library, VOLATILE)];
  addAdvisoryLocks(library);
  volatile(
    "nextval(regclass) -> int8",
    (backend, oid) => sequencesFor(backend, oid, "usage", "update").next(oid),
  );
  volatile(
    "currval(regclass) -> int8",
    (backend, oid) => sequencesFor(backend, oid, "usage", "select").current(oid),
  );
  volatile("lastval() -> int8", ({ sequences }) => sequences.last());
  volatile(
    "setval(regclass, int8 [, bool]) -> int8",
    (backend, oid, value, called = true) =>
      sequencesFor(backend, oid, "update").set(oid, BigInt(value), called),
  );
  stable(
    "version() -> text",
    (backend) => `PostgreSQL ${backend.setting("server_version")} (groundwork SQL engine)`,
  );
  stable("current_database() -> name", ({ database }) => database.config.database);
  stable("current_user|getpgusername() -> name", ({ names }) => names.rights.role.name);
  stable(
    "session_user() -> name",
    ({ names, settings }) => names.shared.roleName(settings.sessionRole),
  );
  stable(
    "current_schema() -> name",
    ({ names, catalog }) => catalog.find(names.explicitPath[0] ?? 0)?.name,
  );
  stable(
    "current_schemas(bool) -> name[]",
    ({ names, catalog }, implicit) =>
      new SqlArray(
        (implicit ? names.path : names.explicitPath).map((oid) => catalog.get(oid).name),
      ),
  );
  stable("current_query() -> text", ({ query }) => query);
  stable(
    "current_setting(text [, bool]) -> text",
    ({ settings }, name, missingOk) => settings[missingOk ? "find" : "get"](name.toLowerCase()),
  );
  stable("pg_backend_pid() -> int4", ({ pid }) => pid);
  stable("pg_is_in_recovery() -> bool", () => false);
  library.set(
    "pg_listening_channels() -> text",
    ({ context }) => () => (context as SystemContext).channels,
    STABLE,
  );
  defineWaiting(library, "pg_sleep(float8)", sleep);
  defineWaiting(library, "pg_sleep_for(interval)", (backend, [span]) => {
    const { months, days, micros } = span as unknown as Interval;
    return sleep(backend, [(months * 30 + days) * 86_400 + Number(micros) / 1e6]);
  });
  defineWaiting(
    library,
    "pg_sleep_until(timestamptz)",
    (backend, [end]) =>
      sleep(backend, [(Number(end) - UNIX_EPOCH) / 1e6 - preciseNow(backend.clock) / 1000]),
  );
  library.generic("pg_cancel_backend(int4) -> bool", ({ context }) => {
    const backend = context as SystemContext;
    return pausing(backend, (pid) => signal(backend, "cancel", pid));
  }, VOLATILE);
  library.generic("pg_terminate_backend(pid int4, timeout int8 = 0) -> bool", ({ context }) => {
    const backend = context as SystemContext;
    return pausing(backend, (pid, timeout) => {
      if (timeout < 0) throw new SqlError("22003", '"timeout" must not be negative');
      return signal(backend, "close", pid);
    });
  }, VOLATILE);
  volatile(
    "pg_blocking_pids(int4) -> int4[]",
    ({ database }, pid) => new SqlArray(database.locks.blockersOf(pid)),
  );
  volatile(
    "pg_isolation_test_session_is_blocked(int4, int4[]) -> bool",
    ({ database }, pid, others) =>
      database.locks.blockersOf(pid).some((one) => others.values.includes(one)),
  );
  volatile("set_config(text, text, bool) -> text", (backend, name, value, local) => {
    const key = String(name).toLowerCase();
    changeSettings(backend, [[key, value ?? undefined]], local ?? false);
    return backend.setting(key);
  }, { ...VOLATILE, ...NULLABLE });
  volatile("set_limit(float4) -> float4", (backend, limit) => {
    changeSettings(backend, [["pg_trgm.similarity_threshold", formatFloat(limit, 4)]], false);
    return limit;
  }, { ...VOLATILE, extension: "pg_trgm" });
  volatile("pg_notify(text, text) -> void", (backend, channel, payload) => {
    notify(backend, channel, payload ?? "");
    return VOID;
  }, { ...VOLATILE, ...NULLABLE });
}
