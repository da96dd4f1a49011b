/** `/health`, and `/livez` and `/readyz` of later versions of etcd, which Kubernetes probes. */
import type { Backend } from "./_backend.ts";
import { NO_SPACE } from "./_messages.ts";

const QUORUM_TIMEOUT_MS = 1000;

/** Throws or rejects with the reason if it fails. */
type Check = (backend: Backend) => unknown;

function checkAlarms(backend: Backend, excluded: readonly string[]): void {
  const names = backend.alarms().map(({ alarm }) => alarm === NO_SPACE ? "NOSPACE" : "CORRUPT");
  if (names.every((name) => excluded.includes(name))) return;
  throw new Error("an alarm is active: see `etcdctl alarm list`");
}

/** Reads a key from this member's own store, which needs no quorum. */
function checkLocalRead({ closing, durable, state }: Backend): void {
  closing.signal.throwIfAborted();
  try {
    if (durable?.failure !== undefined) throw durable.failure;
    state.store.readAny();
  } catch (cause) {
    // Probes need no login, and the cause names files.
    throw new Error("the store cannot be read", { cause });
  }
}

async function checkQuorum({ node }: Backend): Promise<void> {
  await node.readIndex({ timeoutMs: QUORUM_TIMEOUT_MS }).catch((cause) => {
    throw new Error("there is no quorum", { cause });
  });
}

async function checkLinearizableRead(backend: Backend): Promise<void> {
  await checkQuorum(backend);
  checkLocalRead(backend);
}

/** The checks of each probe, by etcd's names. */
const PROBES: Record<string, Record<string, Check>> = {
  livez: { serializable_read: checkLocalRead },
  readyz: {
    data_corruption: (backend) => checkAlarms(backend, ["NOSPACE"]),
    serializable_read: checkLocalRead,
    linearizable_read: checkLinearizableRead,
  },
};

/** Rejects with the reason unless the member has a quorum and no alarm. The query of `/health` can waive either. */
export async function checkHealth(
  backend: Backend,
  query: URLSearchParams = new URLSearchParams(),
): Promise<void> {
  checkAlarms(backend, query.getAll("exclude"));
  if (query.get("serializable") === "true") checkLocalRead(backend);
  else await checkLinearizableRead(backend);
}

/** Responds to a probe; undefined for any other path. */
export async function probe(
  { pathname, searchParams }: URL,
  backend: Backend,
): Promise<Response | undefined> {
  if (pathname === "/health") {
    const isHealthy = await checkHealth(backend, searchParams).then(() => true, () => false);
    return Response.json({ health: String(isHealthy) }, { status: isHealthy ? 200 : 503 });
  }
  const [, kind, only] = /^\/(livez|readyz)(?:\/(\w+))?$/.exec(pathname) ?? [];
  const checks = Object.entries(PROBES[kind ?? ""] ?? {})
    .filter(([name]) => only === undefined || name === only);
  if (checks.length === 0) return undefined;
  let report = "";
  let hasFailed = false;
  for (const [name, check] of checks) {
    if (searchParams.getAll("exclude").includes(name)) continue;
    try {
      await check(backend);
      report += `[+]${name} ok\n`;
    } catch (error) {
      report += `[-]${name} failed: ${(error as Error).message}\n`;
      hasFailed = true;
    }
  }
  if (hasFailed) return new Response(report, { status: 503 });
  return new Response(`${searchParams.has("verbose") ? report : ""}ok\n`);
}
