/** A login gives no more than the original's. */
import { assertEquals, assertRejects, assertStringIncludes } from "@std/assert";
import { ifAllowed } from "../../_internal/testing/permissions.ts";
import { eventually } from "../../_internal/testing/until.ts";
import { RedisClient } from "../../cache/redis_client/mod.ts";
import { PostgresConnection } from "../../orm/postgres/mod.ts";
import { projectWith, urlsIn } from "../compose/_test_project.ts";

ifAllowed.test("`run` creates the login of an env file, and names the flag for any other role", async () => {
  await using project = projectWith({
    "package.json": "{}",
    ".env.test": "SHOP_URL=postgres://shop:secret@db.invalid/shop_test\n",
  });
  const script = `psql -XAt -U shop -d shop_test -c "SELECT current_user, current_database()"
    psql -X -U app -c "SELECT 1"`;
  const { code, stdout, stderr } = await project.gw(["run", "postgres", "--", "sh", "-c", script]);

  assertEquals([code, stdout], [2, "shop|shop_test\n"], stderr);
  assertStringIncludes(stderr, 'role "app" does not exist');
  assertStringIncludes(stderr, "add --postgres-role app");
});

ifAllowed.test("under `run`, Bitnami's user owns its migrations and is not a superuser", async () => {
  await using project = projectWith({
    "migrations/1_pay.sql": "CREATE TABLE pay ()",
    "compose.yaml": `services:
  db: { image: bitnami/postgresql, environment: [POSTGRESQL_USERNAME=app, POSTGRESQL_PASSWORD=pw] }`,
  });
  const sql = "SELECT rolname, rolsuper FROM pg_roles, pg_tables " +
    "WHERE rolname = tableowner AND tablename = 'pay'";
  const words = "run --compose --migrations migrations -- psql -XAtc".split(" ");
  assertEquals(await project.ok([...words, sql]), "app|f\n");
});

ifAllowed.test("Bitnami's user is not a superuser, and one Sentinel is not a quorum of 2", async () => {
  await using project = projectWith({
    "init.sql": `CREATE TABLE pay AS SELECT 1 AS n;
      ALTER TABLE pay ENABLE ROW LEVEL SECURITY, FORCE ROW LEVEL SECURITY;`,
    "sentinel.conf":
      "sentinel monitor main primary 6379 2\nsentinel down-after-milliseconds main 100",
    "compose.yaml": `services:
  db:
    image: bitnami/postgresql:16
    environment: [POSTGRESQL_USERNAME=app, POSTGRESQL_PASSWORD=pw]
    volumes: [./init.sql:/docker-entrypoint-initdb.d/init.sql]
    ports: [5432]
  primary: { image: redis }
  replica: { image: redis, command: --replicaof primary 6379, ports: [6379] }
  sentinel:
    image: redis
    command: redis-sentinel /etc/sentinel.conf
    volumes: [./sentinel.conf:/etc/sentinel.conf]
    ports: [26379]`,
  });
  const urls = urlsIn(await project.ok("up -d"));

  await using app = await PostgresConnection.connect(urls["db"]!);
  assertEquals((await app.query("TABLE pay")).rows, []);
  const asPostgres = () => PostgresConnection.connect(urls["db"]!.replace("//app", "//postgres"));
  await assertRejects(asPostgres, Error, "password authentication failed");

  await using sentinel = await RedisClient.connect(urls["sentinel"]!);
  const ask = async (what: string) =>
    Deno.inspect(await sentinel.command("SENTINEL", what, "main"));
  await eventually("the Sentinel knows the replica", async () => await ask("REPLICAS") !== "[]");
  await project.ok("compose kill primary");
  await eventually("the primary is down", async () => (await ask("MASTER")).includes("s_down"));
  await assertRejects(() => ask("CKQUORUM"), Error, "NOQUORUM");
  await using replica = await RedisClient.connect(urls["replica"]!);
  await assertRejects(() => replica.set("a", "1"), Error, "READONLY");
});
