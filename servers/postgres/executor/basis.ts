import type { Catalog } from "../catalog/catalog.ts";
import type { Names } from "../catalog/names.ts";
import { CatalogReads } from "../catalog/reads.ts";
import {
  isRunning,
  personalUseMark,
  sessionOf,
  standInFor,
  switchSession,
} from "../state/running_session.ts";
import type { PlanCache } from "./plan_cache.ts";

/** The closures and syntax trees of the smallest compiled thing. */
const MIN_BYTES = 6144;

interface CompilingSession {
  readonly names: Names;
  readonly database: { readonly plans: PlanCache };
}

/** Something that was compiled, and the conditions under which it may be used. */
export interface Based<T> {
  readonly value: T;
  readonly basis: Basis;
}

/** The role, settings and definitions that something was compiled for. */
export class Basis {
  /** That of the compilation in progress. */
  static current: Basis | undefined;
  readonly reads: CatalogReads;
  /** An estimate of the memory that the compiled thing takes. */
  sizeBytes = MIN_BYTES;
  /** Told about what is added to the size later, when a constant is first computed. */
  onGrowth: ((bytes: number) => void) | undefined;
  readonly #environment: number;
  readonly #commonEnvironment: number;
  readonly #namesId: number;
  #involvesTemporary: boolean | undefined;

  private constructor({ catalog, environment, commonEnvironment, id }: Names) {
    this.reads = new CatalogReads(catalog);
    this.#environment = environment;
    this.#commonEnvironment = commonEnvironment;
    this.#namesId = id;
  }

  /**
   * Compiles something with the stand-in for the running session, and records what that reads. If it asks for
   * anything of the session's own, such as its transaction, the result serves only this session, and only until
   * a definition changes.
   */
  static record<Session extends CompilingSession, T>(
    backend: Session,
    compile: (standIn: Session) => T,
  ): Based<T> {
    return new Basis(sessionOf(backend).names).extend(backend, compile);
  }

  /** Records a further step of the compilation, for a session whose names it {@linkcode isFrom}. */
  extend<Session extends CompilingSession, T>(
    backend: Session,
    compile: (standIn: Session) => T,
  ): Based<T> {
    const session = sessionOf(backend);
    const { catalog } = session.names;
    const outer = Basis.current;
    const outerSession = switchSession(session);
    const mark = personalUseMark();
    Basis.current = this;
    try {
      const value = catalog.recording(this.reads, () => {
        // The rights of the current role may have been worked out before.
        catalog.ofKind("role");
        return compile(standInFor(session));
      });
      if (personalUseMark() !== mark) this.reads.isIncomplete = true;
      return { value, basis: this };
    } finally {
      Basis.current = outer;
      switchSession(outerSession);
    }
  }

  get isShared(): boolean {
    return !this.reads.isIncomplete;
  }

  /** Whether it was recorded with this very catalog, role and settings. */
  isFrom(names: Names): boolean {
    return names.id === this.#namesId;
  }

  holdsIn(names: Names): boolean {
    if (this.isFrom(names)) return true;
    return this.isShared && names.commonEnvironment === this.#commonEnvironment &&
      this.reads.holdIn(names.catalog) &&
      (names.environment === this.#environment || !this.involvesTemporary(names.catalog));
  }

  /**
   * Whether its searches, which must hold in `catalog`, have met a temporary object. A search for a name
   * finds those of all sessions, so without one the name means the same to all.
   */
  involvesTemporary(catalog: Catalog): boolean {
    if (this.#involvesTemporary !== undefined) return this.#involvesTemporary;
    const schemas = catalog.temporarySchemas;
    return this.#involvesTemporary = schemas.size > 0 &&
      this.reads.hasFound(({ oid, schema }) => schemas.has(schema) || schemas.has(oid));
  }

  grow(bytes: number): void {
    this.sizeBytes += bytes;
    this.onGrowth?.(bytes);
  }
}

const ids = new WeakMap<object, number>();
let nextId = 0;

/** A number that stands for this very object, and so for one version of a definition. */
export function idOf(object: object): number {
  if (!ids.has(object)) ids.set(object, nextId++);
  return ids.get(object)!;
}

/**
 * Compiles a definition once for all sessions with the same role and settings, until one of the definitions that
 * it reads changes. `key` is the definition, or a text with the {@linkcode idOf} of each that `compile` is given.
 */
export function compiledOnce<Session extends CompilingSession, T>(
  backend: Session,
  key: object | string,
  compile: (backend: Session) => T,
): T {
  const session = sessionOf(backend);
  const { names, database: { plans } } = session;
  // Outside a statement, as when a folder is loaded, the stand-in has no session to forward to.
  if (!isRunning(session)) return names.cached(key, () => compile(session));

  let found = names.compiled.get(key) as Based<T> | undefined;
  if (!found) {
    const text = `${typeof key === "string" ? key : idOf(key)} ${names.commonEnvironment}`;
    found = plans.find<T>(text, names) ?? plans.keep(text, Basis.record(session, compile), names);
    names.compiled.set(key, found);
  }
  names.catalog.reads?.include(found.basis.reads);
  return found.value;
}
