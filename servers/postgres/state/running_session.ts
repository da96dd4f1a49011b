// Compiled SQL is a web of closures, each of which keeps the session that it was compiled with. To serve all
// sessions, it is compiled with a stand-in that forwards to the session whose statement is running. Statements
// take turns on one thread, and whoever starts or resumes one says whose it is.

/** The members that a compilation may use and still serve other sessions, since its basis covers them. */
const IMPERSONAL = new Set([
  "analyzer",
  "catalog",
  "checkInterrupt",
  "compileNode",
  "compileProgram",
  "defaultOrder",
  "derivedFunctions",
  "domainCheck",
  "functionByOid",
  "isReplica",
  "missingValues",
  "names",
  "objectNames",
  "partitionMap",
  "routine",
  "routineFunction",
  "sealExpr",
  "searchDefinition",
  "setting",
  "systemFunctions",
  "tick",
  "typeByOid",
  "version",
]);

type Members = Record<string, unknown>;

let running: Members | undefined;
let standIn: Members | undefined;
let personalUses = 0;

function forwarder(name: string, isMethod: boolean): PropertyDescriptor {
  const cost = IMPERSONAL.has(name) ? 0 : 1;
  if (isMethod) {
    return {
      value(...args: unknown[]) {
        personalUses = personalUses + cost | 0;
        return (running![name] as (...args: unknown[]) => unknown).apply(running, args);
      },
    };
  }
  return {
    get() {
      personalUses = personalUses + cost | 0;
      return running![name];
    },
    set(value) {
      running![name] = value;
    },
  };
}

function standInLike(session: object): Members {
  const members = Object.entries({
    ...Object.getOwnPropertyDescriptors(Object.getPrototypeOf(session)),
    ...Object.getOwnPropertyDescriptors(session),
  }).filter(([name]) => name !== "constructor");
  const forwarders = members.map((
    [name, { value }],
  ) => [name, forwarder(name, typeof value === "function")]);
  return Object.create(Object.defineProperties({}, Object.fromEntries(forwarders)));
}

/** Makes a session the running one. Returns the one before, which the caller must put back. */
export function switchSession(session: object | undefined): object | undefined {
  const outer = running;
  running = session as Members | undefined;
  return outer;
}

/** Runs `work` with a session as the running one. */
export function inSession<T>(session: object, work: () => T): T {
  const outer = switchSession(session);
  try {
    return work();
  } finally {
    switchSession(outer);
  }
}

/** The session whose statement is running, for code that is given none. */
export function runningSession<Session>(): Session {
  if (!running) throw new Error("No statement is running");
  return running as Session;
}

export function isRunning(session: object): boolean {
  return session === running;
}

/** The session itself, or for the stand-in the running one. Whatever outlasts the statement must not keep it. */
export function sessionOf<Session extends object>(session: Session): Session {
  return session === standIn ? running as Session : session;
}

/** The stand-in for sessions of this class. It can be used only while one of them is running. */
export function standInFor<Session extends object>(session: Session): Session {
  return (standIn ??= standInLike(session)) as Session;
}

/** A number that changes whenever the stand-in is asked for something that differs between sessions. */
export function personalUseMark(): number {
  return personalUses;
}
