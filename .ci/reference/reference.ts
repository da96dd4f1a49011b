/**
 * Writes the API reference in `docs/api/` from the TSDoc of the modules' main entries. Fails if an
 * option has no stated default, or an error code no meaning.
 *
 * Takes the argument that `.ci/std.ts` printed, if any. With `--check` it writes nothing, and fails
 * if a page is stale.
 */
import { dirname, join, toFileUrl } from "@std/path";
import { LIBRARIES } from "../build/jsr_packages.ts";
import { listFiles, ROOT } from "../_project.ts";
import type { Export } from "./_nodes.ts";
import { chapterOf, writePages } from "./_pages.ts";
import { restoreFromSource } from "./_source.ts";

const FOLDER = "docs/api/";
const ROOT_URL = toFileUrl(join(ROOT, "/")).href;

/** The files that declare limits outside the main entries, by the title of their page. */
const LIMITS: Record<string, string[]> = {
  "HTTP/2": ["web/http2/http2_limits.ts"],
  "HTTP/3": ["web/http3/http3_limits.ts"],
  "Crawler": ["web/crawler/crawl_types.ts"],
  "gRPC": ["rpc/grpc/limits.ts"],
  "Profiles": ["cloud/profile/profile.ts"],
  "PostgreSQL": ["servers/postgres/server_limits.ts"],
  "Redis": ["servers/redis/options.ts"],
  "Kafka": ["servers/broker/kafka/options.ts"],
  "RabbitMQ": ["servers/broker/amqp/limits.ts"],
  "Elasticsearch": ["servers/elasticsearch/options.ts", "servers/elasticsearch/http/limits.ts"],
  "S3": ["servers/s3/options.ts"],
  "Mail": ["servers/mail/limits.ts"],
  "etcd": ["servers/etcd/member_options.ts"],
  "Deno KV": ["servers/kv_connect/limits.ts"],
  "Prometheus": [
    "servers/prometheus/options.ts",
    "servers/prometheus/http/limits.ts",
    "servers/series/promql/engine.ts",
  ],
  "Loki": ["servers/loki/options.ts", "servers/loki/http/options.ts"],
};

/** Runs `deno doc` once, and returns a function that gives the exports of one of the files. */
async function readExports(files: string[]): Promise<(file: string) => Export[]> {
  const std = Deno.args.filter((argument) => argument.startsWith("--import-map="));
  const { success, stdout } = await new Deno.Command(Deno.execPath(), {
    args: ["doc", "--json", ...std, ...files],
    cwd: ROOT,
    stderr: "inherit",
  }).output();
  if (!success) throw new Error("Cannot write the reference: `deno doc` failed");

  const { nodes } = JSON.parse(new TextDecoder().decode(stdout));
  for (const file of files) restoreFromSource(nodes[ROOT_URL + file].symbols);
  return (file) => nodes[ROOT_URL + file].symbols;
}

/** The entry point of each chapter. */
const ENTRIES = new Map([
  ...LIBRARIES.map((name) => [name, `${name}/mod.ts`] as const),
  ["orm_jobs", "orm/jobs.ts"],
  ["orm_migrations", "orm/migrations.ts"],
  ["git_host", "git/transport/host.ts"],
  ["git_plumbing", "git/plumbing.ts"],
  ["raft_core", "raft/protocol/mod.ts"],
  ["raft_kv", "raft/kv.ts"],
]);

const exportsOf = await readExports([...ENTRIES.values(), ...Object.values(LIMITS).flat()]);
const limits = Object.entries(LIMITS).map(([topic, files]): [string, Export[]] => [
  topic,
  files.flatMap(exportsOf).filter(({ name }) => /^[A-Z]\w*Limits$/.test(name)),
]);
const chapters = [
  ...Array.from(ENTRIES, ([name, file]) => chapterOf(name, exportsOf(file))),
  { name: "limits", title: "Limits", topics: new Map(limits) },
];

const problems = new Set<string>();
const pages = writePages(chapters, ({ location }, problem) => {
  problems.add(`${location!.filename.slice(ROOT_URL.length)}:${location!.line + 1}: ${problem}`);
});

const existing = listFiles(join(ROOT, "docs")).filter((path) => path.startsWith(FOLDER))
  .map((path) => path.slice(FOLDER.length));
for (const page of new Set([...existing, ...pages.keys()])) {
  const path = join(ROOT, FOLDER, page);
  const text = pages.get(page);
  if (existing.includes(page) && Deno.readTextFileSync(path) === text) continue;

  if (Deno.args.includes("--check")) {
    problems.add(`${FOLDER}${page} is stale: run \`deno task reference\``);
  } else if (text === undefined) {
    Deno.removeSync(path);
  } else {
    Deno.mkdirSync(dirname(path), { recursive: true });
    Deno.writeTextFileSync(path, text);
  }
}

for (const problem of problems) console.error(problem);
Deno.exit(problems.size === 0 ? 0 : 1);
