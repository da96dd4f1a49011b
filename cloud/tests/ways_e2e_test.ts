import "../../_internal/testing/whole_file_if_allowed.ts";
import { assertEquals } from "@std/assert";
import { IS_SOAK } from "../../_internal/testing/settings.ts";
import { startDecoys } from "../installed/_test_decoys.ts";
import { canIsolate, testInNamespaces } from "../installed/_test_namespaces.ts";
import { needing } from "../installed/_test_programs.ts";
import { testableServices } from "../testing/start.ts";
import { BROKER } from "./_test_broker.ts";
import { DENOKV } from "./_test_denokv.ts";
import { ELASTICSEARCH } from "./_test_elasticsearch.ts";
import { ETCD } from "./_test_etcd.ts";
import { LOKI } from "./_test_loki.ts";
import { MAIL } from "./_test_mail.ts";
import { POSTGRES } from "./_test_postgres.ts";
import { PROMETHEUS } from "./_test_prometheus.ts";
import { REDIS } from "./_test_redis.ts";
import { S3 } from "./_test_s3.ts";
import { type ClientCase, type LogCase, Refusal, type ServerTable } from "./_test_table.ts";
import { Project, type Way, WAYS } from "./_test_ways.ts";

const TABLES = [POSTGRES, REDIS, ETCD, BROKER, S3, MAIL, ELASTICSEARCH, PROMETHEUS, LOKI, DENOKV];

/** A case with its place in the table. */
type Row = (ClientCase | LogCase) & { readonly title: string; readonly on: string };

/** Returns the cases of a table that a way is asked. */
function rowsOf({ server, setups, cases }: ServerTable, way: Way): Row[] {
  const [first] = Object.keys(setups);
  const hasForks = IS_SOAK || (way.quickForks?.includes(server) ?? true);
  const rows: Row[] = [];

  for (const [topic, entries] of Object.entries(cases)) {
    if ("lacks" in entries || (topic === "forks" && !hasForks)) continue;
    for (const entry of entries) {
      const isOnlyOurs = entry.onlyOurs !== undefined && entry.onlyOurs.parts === undefined;
      if (way.isInstalled && isOnlyOurs) continue;
      rows.push({ on: first!, ...entry, title: `${server}, ${topic}: ${entry.name}` });
    }
  }
  return rows;
}

/** Leaves out the parts of an answer that only our engines can have. */
function comparable(answer: unknown, { onlyOurs }: Row, { isInstalled }: Way): unknown {
  if (!isInstalled || onlyOurs?.parts === undefined) return answer;
  return Object.fromEntries(
    Object.entries(answer as object).filter(([part]) => !onlyOurs.parts!.includes(part)),
  );
}

function check(answer: unknown, row: Row, way: Way): void {
  const difference = row.except?.find(({ under }) => under.includes(way.name));
  const expected = (difference ?? row).is;
  const hint = difference && `is this difference gone? ${difference.because}`;
  assertEquals(comparable(answer, row, way), comparable(expected, row, way), hint);
}

function answerOfRefusal(error: unknown): { refused: string } {
  if (error instanceof Refusal) return { refused: error.message };
  throw error;
}

Deno.test("Every server that tests can start has a table", () => {
  const names = testableServices().map(({ name }) => name);
  assertEquals(TABLES.map(({ server }): string => server).toSorted(), names.toSorted());
});

async function checkWay(t: Deno.TestContext, way: Way): Promise<void> {
  const names = IS_SOAK ? way.servers : way.quickServers ?? way.servers;
  const tables = TABLES.filter(({ server }) => names?.includes(server) ?? true);
  const rows = tables.flatMap((table) => rowsOf(table, way));
  await using project = new Project(tables);
  const servers = await way.start(project);

  for (const row of rows) {
    const server = servers.get(row.on);
    if ("line" in row) await row.provoke?.(server);
    else {
      const ask = () => row.ask(server).catch(answerOfRefusal);
      await t.step(row.title, async () => check(await ask(), row, way));
    }
  }

  const log = await servers.stop();
  for (const row of rows) {
    if ("line" in row) await t.step(row.title, () => check(row.line.test(log), row, way));
  }
}

for (const way of WAYS) {
  const isQuickInNamespaces = way.name === "run --real";
  // The test in namespaces asks the same cases.
  const isRepeated = isQuickInNamespaces && canIsolate();
  // `run --real` has the same programs, and `run --docker` the same containers.
  const isCombination = way.name === "run --real --docker";
  const title = `The servers of \`${way.name}\` answer as the table says` +
    (isRepeated || isCombination ? " (soak)" : "");
  const { name, ignore } = needing(way.isInstalled ? ["postgres", "redis"] : [], title);
  Deno.test(name, { ignore: ignore || Deno.build.os === "windows" }, (t) => checkWay(t, way));
  if (!way.isInstalled) continue;

  const mark = isQuickInNamespaces ? "" : " (soak)";
  testInNamespaces(
    `The machine's own servers see no connection of \`${way.name}\`${mark}`,
    async (t) => {
      await using decoys = await startDecoys();
      await checkWay(t, way);
      assertEquals(decoys.visits, []);
    },
  );
}
