import { assertEquals, assertMatch, assertStringIncludes } from "@std/assert";
import { join } from "@std/path";
import { ifAllowed } from "../../_internal/testing/permissions.ts";
import { compose, enterFolder, groundwork } from "../compose/_test_commands.ts";
import { planOf } from "../compose/_test_project.ts";
import { folderWith } from "../testing/_test_folder.ts";
import { Host } from "./host.ts";
import { startInOrder } from "./start_in_order.ts";
import { startProjectHost } from "./_test_project_host.ts";

const MINIO = "image: minio/minio, command: server /data, ports: [9000]";
const LOGIN = "mc alias set m http://s3:9000 minioadmin minioadmin";

/** Returns the key that has a service run a script. */
function running(script: string): string {
  return `entrypoint: [sh, -c, ${JSON.stringify(script.split("$").join("$$"))}]`;
}

async function enterProject(services: string, files = {}): Promise<AsyncDisposable> {
  await using resources = new AsyncDisposableStack();
  const text = `name: shop\nvolumes: { data: }\nservices:\n  ${services}`;
  const folder = resources.use(enterFolder({ "compose.yaml": text, ...files }));
  await startProjectHost(join(folder.path, ".groundwork", "shop"), resources);
  return resources.move();
}

async function inside(service: string, script: string): Promise<string> {
  const { stdout, stderr } = await compose(["exec", "-T", service, "sh", "-c", script]);
  return stdout + stderr;
}

function buckets(): Promise<string> {
  return inside("s3", `${LOGIN} >/dev/null; mc ls m | awk '{print $NF}' | tr -d / | xargs`);
}

/** Starts the project, and returns the lines about what is missing. */
async function up(): Promise<string[]> {
  const { code, stderr } = await compose("up --wait");
  assertEquals(code, 0, stderr);
  return stderr.split("\n").filter((line) => /^The (?:set-up|hook)/.test(line));
}

ifAllowed.test("a start waits for the work of a set-up container that stays alive", async () => {
  const scripts = [
    "apk add wget; wget https://dl.min.io/client/mc/release/linux-amd64/mc; ./mc mb m/one; tail -f /dev/null",
    "(sleep 0.2; mc mb m/two) & sleep infinity",
    "sleep 0.1 & wait; mc mb m/six; while true; do sleep 1; done",
  ];
  const jobs = scripts.map((script, at) =>
    `job${at}: { image: minio/mc, ${running(`${LOGIN}; ${script}`)} }`
  );
  await using _project = await enterProject([`s3: { ${MINIO} }`, ...jobs].join("\n  "));
  assertEquals(await up(), []);
  assertEquals(await buckets(), "one six two");
});

ifAllowed.test("a start says what it waits for, and what is missing when it gives up", async () => {
  using folder = folderWith({});
  await using host = new Host({ filesFolder: folder.path });
  const script = "until nc -z app 80; do sleep 0.01; done; createdb shop";
  const { jobs } = await planOf(`seed: { image: alpine, ${running(script)} }`);
  const notes: string[] = [];
  const patience = { quietMs: 0, stuckMs: 20, maxMs: 60_000 };
  await startInOrder([host.create(jobs[0]!.spec)], { spared: new Set(), patience }, {
    tell: (event) => event.type === "note" && notes.push(event.text),
    signal: new AbortController().signal,
  });
  assertStringIncludes(notes[0]!, "Waiting up to 60 s for the set-up in seed");
  assertMatch(notes[1]!, /not finished \(nothing answers at app:80\), so the database shop may be/);
});

ifAllowed.test("the last line says what a set-up has left undone", async () => {
  const cases: [script: string, line: RegExp, buckets: string][] = [
    ["mc mb m/one; python a.py", /\(python is not supported\), so the bucket one will be/, ""],
    ["mc mb m/one; mc cp /none m/one; exit 0", /has failed .*none.*the bucket one may be/, "one"],
    ["docker restart s3 || mc mb m/one", /ran without docker/, "one"],
    ["exit 3", /has failed \(exit code 3\)/, ""],
    ["set -e; mc batch start m job; mc mb m/one", /ran without mc batch/, "one"],
    ["mc mb m/one; mc batch start m job && mc rb m/one", /mc rb after a step that was left/, "one"],
  ];
  for (const [script, line, expected] of cases) {
    await using _project = await enterProject(`s3: { ${MINIO} }
  job: { image: minio/mc, ${running(`${LOGIN}; ${script}`)} }`);
    assertMatch((await compose("up -d")).stderr.split("\n").at(-1)!, line);
    assertEquals(await buckets(), expected, script);
    assertMatch((await groundwork("reset --yes")).stderr.split("\n").at(-1)!, line);
  }
});

ifAllowed.test("a set-up that has gone on without a command has not completed", async () => {
  const script = "set -e; mc mb m/one; mc retention set --default governance 1d m/one";
  await using _project = await enterProject(`s3: { ${MINIO} }
  job: { image: minio/mc, ${running(`${LOGIN}; ${script}`)} }
  after: { image: redis, depends_on: { job: { condition: service_completed_successfully } } }`);

  const { code, stderr } = await compose("up -d");
  assertEquals(code, 1, stderr);
  assertStringIncludes(stderr, "mc retention");
});

ifAllowed.test("a script does not delete the files whose upload was left out", async () => {
  const script =
    "mc batch start m /in/a.txt && touch /tmp/a && rm /tmp/a && mc mb m/one && rm /in/a.txt";
  const job = `job: { image: minio/mc, volumes: [./in:/in], ${running(`${LOGIN}; ${script}`)} }`;
  await using _project = await enterProject(`s3: { ${MINIO} }\n  ${job}`, { "in/a.txt": "a" });

  const { stderr } = await compose("up -d");
  assertEquals(Deno.readTextFileSync("in/a.txt"), "a");
  assertStringIncludes(stderr, "rm after a step that was left out");
  assertEquals(await buckets(), "one");
});

ifAllowed.test("`reset` runs the set-up containers of its servers again, and no others", async () => {
  const script = `${LOGIN.replace("s3", "localhost")}; mc mb m/one; sleep infinity`;
  await using _project = await enterProject(`s3: { ${MINIO} }
  cache: { image: redis, ports: [6379] }
  count: { image: redis, command: redis-cli -h cache incr runs, depends_on: [s3, cache] }
  job: { image: minio/mc, network_mode: "service:s3", ${running(script)} }`);
  await up();
  await inside("s3", `${LOGIN}; mc mb m/two`);
  assertStringIncludes(
    (await groundwork("reset s3 --yes")).stderr,
    "Running the set-up in job again",
  );
  assertEquals([await buckets(), await inside("cache", "redis-cli get runs")], ["one", "1"]);
});

ifAllowed.test("a folder in MinIO's data folder is a bucket", async () => {
  for (const volumes of ["volumes: [data:/data]", "volumes: [./data:/data]"]) {
    await using _project = await enterProject(
      `folders: { image: busybox, command: mkdir -p /data/one, ${volumes} }
  s3: { ${MINIO}, ${volumes}, depends_on: { folders: { condition: service_completed_successfully } } }`,
    );
    await up();
    await inside("s3", "mkdir /data/two /data/.hidden; touch /data/file");
    assertEquals(await buckets(), "one two");

    await inside("s3", `${LOGIN}; mc rb m/two`);
    await compose("restart s3");
    assertEquals(await buckets(), "one");
  }
});

ifAllowed.test("a container's own script may wait for others, and go on beside its server", async () => {
  const steps = `until ${LOGIN}; do sleep 1; done; mc ls m/one || mc mb m/one`;
  const scripts = [
    `minio "$@" & pid=$!; kill -0 $pid || exit 1; ${steps}; wait $pid`,
    `(${steps}) & exec docker-entrypoint.sh "$@"`,
    `sh -c '{ sleep 0.1; ${steps}; } &'; minio "$@"`,
    `sh /usr/bin/docker-entrypoint.sh "$@" & ${steps}; kill $!; wait; . /usr/bin/docker-entrypoint.sh "$@"`,
    `minio "$@" --address :1 & ${
      steps.replace("s3:9000", "localhost:1")
    }; mc admin service stop m; wait; exec minio "$@"`,
    `until curl -s app | grep -q up; do sleep 1; done; mkdir /data/one; exec minio "$@"`,
    `for i in 1 2; do curl -f app && break; sleep 1; done; mkdir /data/one; exec minio "$@"`,
  ];
  for (const script of scripts) {
    await using _project = await enterProject(
      `s3: { ${MINIO}, entrypoint: /start.sh, volumes: [./start.sh:/start.sh, data:/data] }`,
      { "start.sh": script },
    );
    assertEquals([await up(), await buckets()], [[], "one"], script);
  }
});

ifAllowed.test("the scripts of other images go on beside their servers too", async () => {
  const redis = "redis-server --daemonize yes; redis-cli set a 1; redis-cli shutdown; redis-server";
  const postgres =
    "docker-entrypoint.sh postgres & until pg_isready; do sleep 1; done; createdb shop; wait";
  await using _project = await enterProject(
    `cache: { image: redis, ports: [6379], post_start: [{ command: redis-cli incr a }], ${
      running(redis)
    } }
  db: { image: postgres, ports: [5432], environment: [POSTGRES_PASSWORD=x, PGUSER=postgres], ${
      running(postgres)
    } }`,
  );
  assertEquals(await up(), []);
  assertEquals(await inside("cache", "redis-cli get a"), "2");
  assertEquals(await inside("db", "psql shop -Atc 'SELECT 2'"), "2");
});

ifAllowed.test("LocalStack runs its hooks in their order, and reports their states", async () => {
  const status = "curl -s localhost:4566/_localstack";
  await using _project = await enterProject(
    `s3:
    image: localstack/localstack:s3-latest
    ports: [4566]
    volumes: [./init:/etc/localstack/init, ./out:/out]
    healthcheck: { test: "awslocal s3 ls | grep one", retries: 1 }`,
    {
      "init/boot.d/z.sh": "set -u; echo one > $HOME/name",
      "init/ready.d/a/last.sh":
        `${status}/init/ready | jq .completed | awslocal s3 cp - s3://one/early`,
      "init/ready.d/b.py": "import boto3",
      "init/ready.d/c.sh":
        "set -e\r\nawslocal sqs create-queue\r\nawslocal s3 mb s3://$(cat /root/name)\r\n",
      "init/ready.d/cors.json": "{}",
      "init/shutdown.d/save.sh": "awslocal s3 cp s3://one/early /out/early",
    },
  );
  assertMatch(
    (await up()).join("\n"),
    /^The hook b.py of s3 has failed \(python .*\n.*c.sh .*without aws\w* sqs.*$/,
  );
  assertEquals(
    await inside("s3", `${status}/init | jq -r '.scripts[].state' | xargs`),
    "SUCCESSFUL ERROR ERROR SUCCESSFUL UNKNOWN",
  );
  assertStringIncludes(
    await inside("s3", `${status}/init/ready`),
    '{"completed": true, "scripts": [{',
  );
  assertMatch(await inside("s3", `${status}/health`), /"s3": "running".*"s3": "available"/);

  await compose("stop");
  assertEquals(Deno.readTextFileSync("out/early"), "false\n");
});

ifAllowed.test("RustFS passes its usual health check", async () => {
  const test = "curl -f localhost:9000/health && curl -f localhost:9001/rustfs/console/health";
  await using _project = await enterProject(
    `s3: { image: rustfs/rustfs, ports: [9000], healthcheck: { test: "${test}", retries: 1 } }`,
  );
  assertEquals(await up(), []);
});

ifAllowed.test("a set-up gives RustFS a user, whom its policy binds", async () => {
  const policy = {
    Version: "2012-10-17",
    Statement: [{ Effect: "Allow", Action: ["s3:*"], Resource: ["arn:aws:s3:::one/*"] }],
  };
  const script = `mc alias set m http://s3:9000 rustfsadmin rustfsadmin && mc mb m/one m/two &&
    mc admin policy create m app /policy.json && mc admin user add m app app-secret &&
    mc admin policy attach m app --user app`;
  await using _project = await enterProject(
    `s3: { image: rustfs/rustfs, ports: [9000] }
  job: { image: minio/mc, depends_on: [s3], volumes: [./policy.json:/policy.json], ${
      running(script)
    } }`,
    { "policy.json": JSON.stringify(policy) },
  );
  assertEquals(await up(), []);

  const asUser = `mc alias set u http://s3:9000 app app-secret >/dev/null
    for bucket in one two; do echo a | mc pipe u/$bucket/a >/dev/null 2>&1; echo $?; done | xargs`;
  assertEquals((await inside("s3", asUser)).trim(), "0 1");
});

ifAllowed.test('`entrypoint: [""]` clears the entry point of a set-up container, or of a server', async () => {
  await using _project = await enterProject(
    `s3: { image: minio/minio, entrypoint: [""], command: minio server /data, ports: [9000] }
  job: { image: minio/mc, depends_on: [s3], entrypoint: [""], command: [sh, -c, "${LOGIN}; mc mb m/one"] }`,
  );
  assertEquals(await up(), []);
  assertEquals((await buckets()).trim(), "one");
});

ifAllowed.test("`reset` names the marker file for which a set-up skips its work", async () => {
  const work = `${LOGIN}; mc mb m/one; touch /data/log /data/done`;
  const guarded = `[ -f /data/done ] || { ${work}; }`;
  const volumes = "volumes: [data:/data]";
  const projects = [
    `s3: { ${MINIO} }\n  job: { image: minio/mc, ${volumes}, ${running(guarded)} }`,
    `s3: { ${MINIO}, ${volumes}, ${running(`minio server /data & ${guarded}; wait`)} }`,
  ];
  for (const services of projects) {
    await using _project = await enterProject(services);
    assertEquals([await up(), await up(), await buckets()], [[], [], "one"]);
    const line = (await groundwork("reset --yes")).stderr.split("\n").at(-1)!;
    assertMatch(line, /skips steps while \/data\/done exists, so the bucket one may be missing/);
    assertEquals(await buckets(), "");

    const { path, service } = /Delete (?<path>.*), and restart (?<service>\w+)/.exec(line)!.groups!;
    Deno.removeSync(path!);
    await compose(`restart ${service}`);
    assertEquals(await buckets(), "one");
  }
});

ifAllowed.test("a LocalStack with other services yields to one that has its port", async () => {
  using taken = Deno.listen({ hostname: "127.0.0.1", port: 0 });
  await using _project = await enterProject(`s3: { ${MINIO} }
  aws: { image: localstack/localstack, ports: ["${taken.addr.port}:4566"] }
  seed: { image: amazon/aws-cli, command: "s3 mb s3://one", depends_on: [aws] }`);
  const { code, stdout, stderr } = await compose("up --wait");
  assertEquals(code, 0, stderr);
  assertMatch(stdout + stderr, /skipped aws .*is taken/);
});
