/** Finds and starts OpenSearch and other programs, each on 127.0.0.1. */
import { dirname, join } from "@std/path";
import { freePort } from "../../../_internal/testing/free_port.ts";
import { temporaryFolder } from "../../../_internal/testing/folders.ts";
import { findProgram } from "../../../_internal/testing/programs.ts";
import { sleep } from "../../../_internal/time.ts";

export interface Program extends AsyncDisposable {
  readonly url: string;
  readonly pid: number;
}

const NOBODY = 65_534;

function exists(path: string): boolean {
  try {
    return Boolean(Deno.statSync(path));
  } catch {
    return false;
  }
}

/** Starts the `opensearch` in `PATH`, with its settings and data in a temporary folder. */
export async function startOpenSearch(): Promise<Program> {
  const program = findProgram("opensearch")!, home = dirname(dirname(Deno.realPathSync(program)));
  const folder = temporaryFolder(), port = freePort(), url = `http://127.0.0.1:${port}`;
  const settings = {
    "discovery.type": "single-node",
    "network.host": "127.0.0.1",
    "http.port": port,
    "transport.port": freePort(),
    "path.data": join(folder.path, "data"),
    "path.logs": join(folder.path, "logs"),
    "cluster.routing.allocation.disk.threshold_enabled": false,
  };
  const files = {
    "opensearch.yml": JSON.stringify(settings),
    "jvm.options": Deno.readTextFileSync(join(home, "config", "jvm.options"))
      .replace(/^.*(?:logs\/|HeapDump).*$/gm, "").replace(/^-Xm([sx]).*$/gm, "-Xm$1512m"),
    "log4j2.properties": "appender.console.type = Console\nappender.console.name = console\n" +
      "rootLogger.level = error\nrootLogger.appenderRef.console.ref = console\n",
  };
  for (const [name, text] of Object.entries(files)) {
    Deno.writeTextFileSync(join(folder.path, name), text);
  }
  // It refuses to run as root, and conda-forge's package has a JDK of its own but no `plugins`.
  const user = Deno.uid() === 0 && { uid: NOBODY, gid: NOBODY };
  if (user) Deno.chownSync(folder.path, NOBODY, NOBODY);
  Deno.mkdirSync(join(home, "plugins"), { recursive: true });
  const jdk = join(home, "..", "..", "lib", "jvm");
  const env = {
    OPENSEARCH_PATH_CONF: folder.path,
    OPENSEARCH_TMPDIR: folder.path,
    ...exists(jdk) && { OPENSEARCH_JAVA_HOME: jdk },
  };
  const child = new Deno.Command(join(home, "bin", "opensearch"), {
    ...user,
    env,
    cwd: folder.path,
    stdin: "null",
    stdout: "null",
    stderr: "piped",
  }).spawn();
  const errors = new Response(child.stderr).text();
  let hasEnded = false;
  const ended = child.status.then(() => hasEnded = true);
  const stop = async () => {
    using _folder = folder;
    if (!hasEnded) child.kill("SIGKILL");
    await Promise.all([ended, errors]);
  };
  while (!hasEnded) {
    const response = await fetch(`${url}/_cluster/health`).catch(() => undefined);
    await response?.body?.cancel();
    if (response?.ok) return { url, pid: child.pid, [Symbol.asyncDispose]: stop };
    await sleep(500);
  }
  await stop();
  throw new Error(`OpenSearch has ended: ${(await errors).slice(-2_000)}`);
}
