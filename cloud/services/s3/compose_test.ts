import { assertEquals, assertRejects } from "@std/assert";
import { ifAllowed } from "../../../_internal/testing/permissions.ts";
import { planOf, serverOf } from "../../compose/_test_project.ts";
import { ComposeError } from "../../compose_file/compose_error.ts";

const MINIO = "image: minio/minio, command: server /data";
const HOOK = "/etc/localstack/init/ready.d/init.sh";

ifAllowed.test("each image gives its port, its login and its buckets", async () => {
  const cases: [keys: string, port: number, secretKey: string | undefined, buckets: string[]][] = [
    [MINIO, 9000, "minioadmin", []],
    [
      "image: quay.io/minio/minio, command: 'server --console-address :9001 --address :80 /d', " +
      "environment: [MINIO_ROOT_PASSWORD=long-enough]",
      80,
      "long-enough",
      [],
    ],
    [
      "image: minio/minio, entrypoint: sh, command: -c 'mkdir -p /data/photos && minio server /data'",
      9000,
      "minioadmin",
      ["photos"],
    ],
    [
      "image: bitnami/minio, environment: ['MINIO_DEFAULT_BUCKETS=one,two:public']",
      9000,
      "miniosecret",
      ["one", "two:public"],
    ],
    ["image: rustfs/rustfs", 9000, "rustfsadmin", []],
    [
      "image: rustfs/rustfs, command: /my-data, environment: ['RUSTFS_ADDRESS=:80']",
      80,
      "rustfsadmin",
      [],
    ],
    [
      "image: rustfs/rustfs, command: --secret-key a/b /d, tmpfs: /d/one, environment: [RUSTFS_SECRET_KEY=c]",
      9000,
      "a/b",
      ["one"],
    ],
    ["image: adobe/s3mock, environment: [initialBuckets=one]", 9090, undefined, ["one"]],
    ["image: localstack/localstack, environment: [SERVICES=s3]", 4566, undefined, []],
    ["image: 'localstack/localstack:s3-latest'", 4566, undefined, []],
  ];
  for (const [keys, ...expected] of cases) {
    const { targets, settings } = await serverOf(keys);
    assertEquals([targets["s3"], settings["secretKey"], settings["buckets"] ?? []], expected, keys);
  }
});

ifAllowed.test("each image selects its flavor", async () => {
  const images = {
    minio: MINIO,
    s3mock: "image: adobe/s3mock",
    localstack: "image: 'localstack/localstack:s3-latest'",
  };
  for (const [flavor, keys] of Object.entries(images)) {
    assertEquals((await serverOf(keys)).settings["flavor"], flavor);
  }
});

ifAllowed.test("MinIO answers to its aliases, and says when it keeps web pages out", async () => {
  const { settings } = await serverOf(`${MINIO}, networks: { default: { aliases: [files.test] } }`);
  assertEquals([settings["hostnames"], settings["domains"]], [["one", "files.test"], []]);

  const hasNote = async (variable: string) =>
    (await serverOf(`${MINIO}, environment: [${variable}]`)).notes.join().includes("web pages");
  assertEquals(await hasNote("MINIO_ROOT_PASSWORD=minioadmin"), true);
  assertEquals(await hasNote("MINIO_ROOT_PASSWORD=long-enough"), false);
});

ifAllowed.test("a setting of MinIO that clients would miss stops the start", async () => {
  const cases: [keys: string, message: string][] = [
    [`${MINIO}, environment: [MINIO_NOTIFY_WEBHOOK_ENABLE_A=on]`, "MINIO_NOTIFY_WEBHOOK_ENABLE_A"],
    [`${MINIO}, environment: [MINIO_IDENTITY_OPENID_CLIENT_ID=a]`, "MINIO_IDENTITY_OPENID"],
    [`${MINIO}, environment: [MINIO_ROOT_PASSWORD=short]`, "at least 8 characters"],
    ["image: minio/minio, command: gateway nas /data", "minio gateway"],
  ];
  for (const [keys, message] of cases) {
    await assertRejects(() => serverOf(keys), ComposeError, message);
  }
});

ifAllowed.test("a LocalStack with other services runs only if its set-up creates buckets", async () => {
  const image = "image: localstack/localstack";
  const { servers, jobs, missing } = await planOf(
    `all: { ${image}, volumes: [./a.sh:${HOOK}] }
  both: { ${image}, environment: ["SERVICES=s3,sqs"] }
  seed: { image: amazon/aws-cli, command: "s3 mb s3://two", depends_on: [both] }
  bare: { ${image} }
  queues: { image: amazon/aws-cli, command: "sqs create-queue", depends_on: [bare] }
  other: { ${image}, environment: [SERVICES=sqs], volumes: [./a.sh:${HOOK}] }
  strict: { ${image}, environment: [ENFORCE_IAM=1], volumes: [./a.sh:${HOOK}] }`,
    { "a.sh": "awslocal s3 mb s3://one\n" },
  );
  assertEquals([...servers, ...jobs].map(({ name }) => name), ["all", "both", "seed"]);
  assertEquals(servers.map(({ notes }) => notes), [["it has only S3"], [
    "it has only S3, and lacks sqs",
  ]]);
  assertEquals(missing, [
    "The set-up in queues cannot run here (its server is skipped), so whatever it creates will be missing.",
    "The set-up in other cannot run here (no server for LocalStack's sqs), so the bucket one will be missing.",
    "The set-up in strict cannot run here (runs here only with SERVICES=s3), so the bucket one will be missing.",
  ]);
});

ifAllowed.test("a client's container runs, unless it needs a program that is missing", async () => {
  const { jobs } = await planOf(
    `minio: { ${MINIO} }
  bare: { image: quay.io/minio/mc, command: mb store/one }
  idle: { image: minio/mc }
  script: { image: bitnami/minio-client, command: "sh -c '/usr/bin/mc policy public store/one'" }
  aws: { image: amazon/aws-cli, command: "s3 mb s3://one" }
  built: { build: . }
  python: { image: minio/mc, entrypoint: "sh -c 'python seed.py'" }`,
    { "Dockerfile": 'FROM minio/mc\nCOPY a.sh /\nENTRYPOINT ["/a.sh"]', "a.sh": "mc mb a/one" },
  );
  assertEquals(jobs.map(({ command }) => command[0]), ["mc", "sh", "aws", "/a.sh"]);
});

ifAllowed.test("a server gets its ports from the service whose network it shares", async () => {
  for (const image of ["node", "redis"]) {
    const { servers } = await planOf(`app: { image: ${image}, ports: ["7000:6379", "7001:9000"] }
  minio: { ${MINIO}, network_mode: "service:app" }`);
    const ofApp = image === "redis" ? [[{ target: 6379, port: 7000 }]] : [];
    assertEquals(servers.map(({ published }) => published), [...ofApp, [{
      target: 9000,
      port: 7001,
    }]]);
  }
});

ifAllowed.test("the folders of a Dockerfile are buckets, and a note says that its files are not objects", async () => {
  const Dockerfile = 'FROM minio/minio\nRUN mkdir -p /data/one\nCMD ["server", "/data"]';
  const { settings, notes } = await serverOf("build: ., volumes: [./a:/data/two/a]", {
    Dockerfile,
    a: "",
  });
  assertEquals(settings["buckets"], ["one", "two"]);
  assertEquals(notes.filter((note) => note.includes("objects")), [
    "the files in /data/two do not become objects",
  ]);
});

ifAllowed.test("a set-up container that could reach Docker is left to it", async () => {
  const job = `image: minio/mc, entrypoint: "sh -c 'docker restart a; mc mb a/one'"`;
  const { jobs } = await planOf(`plain: { ${job} }
  socket: { ${job}, volumes: [./docker.sock:/var/run/docker.sock] }
  folder: { ${job}, volumes: [./run:/var/run] }
  remote: { ${job}, environment: ["DOCKER_HOST=tcp://engine:2375"] }`);
  assertEquals(jobs.map(({ name }) => name), ["plain"]);
});

ifAllowed.test("a missing file beside LocalStack's hooks does no harm", async () => {
  const volumes = `./a.sh:${HOOK}, ./unbuilt.zip:/etc/localstack/init/ready.d/code.zip`;
  const { servers } = await planOf(`aws: { image: localstack/localstack, volumes: [${volumes}] }`, {
    "a.sh": "awslocal s3 mb s3://one",
  });
  assertEquals(servers[0]!.spec.server.scripts?.map(({ command }) => command), [[HOOK]]);
});
