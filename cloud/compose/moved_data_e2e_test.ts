// @ts-nocheck: tests need no type annotations
/** `up` follows a server's data to another place, and no command moves it while the server runs. */
import { assert, assertEquals, assertMatch, assertStringIncludes } from "@std/assert";
import { ifAllowed } from "../../_internal/testing/permissions.ts";
import { IS_SOAK } from "../../_internal/testing/settings.ts";
import { redisWith, TestMachine } from "./_test_machine.ts";
import { countVisit } from "./_test_project.ts";

/** The keys of a top-level volume in the Compose specification, with the place to which each form leads. */
const VOLUME_FORMS = [
  ["{}", "shop_data"],
  ["{ driver: local }", "shop_data"],
  ["{ labels: { a: b } }", "shop_data"],
  ["{ name: shop_data }", "shop_data"],
  ["{ name: data }", "data"],
  ["{ name: other }", "other"],
  ["{ external: false }", "shop_data"],
  ["{ external: true }", "data"],
  ["{ external: true, name: other }", "other"],
  ["{ external: { name: other } }", "other"],
  ["{ driver_opts: { type: tmpfs, device: tmpfs } }", "tmpfs"],
  ["{ driver_opts: { type: none, o: bind, device: ./a } }", "./a"],
  ["{ driver_opts: { type: none, o: bind, device: ./b } }", "./b"],
];
const TMPFS = "{ driver_opts: { type: tmpfs, device: tmpfs } }";

function withVolume(form: string): string {
  return redisWith("data:/data", `volumes: { data: ${form} }`);
}

/** Returns the indices of a walk between the plain form and each other, and in a soak run between all pairs. */
function everyChange(count: number): number[] {
  const indices = Array.from({ length: count }, (_, index) => index);
  return indices.slice(0, IS_SOAK ? count : 1)
    .flatMap((from) => [from, ...indices.slice(from + 1).flatMap((to) => [to, from])]);
}

ifAllowed.test("`up` follows each change of a top-level volume to the data that it names", async () => {
  await using machine = await TestMachine.start(["shop"], { "shop/a/.keep": "" });
  const visits = new Map();
  let [earlierForm, earlierPlace] = [];
  for (const [form, place] of everyChange(VOLUME_FORMS.length).map((at) => VOLUME_FORMS[at])) {
    machine.write("shop/compose.yaml", withVolume(form));
    if (earlierPlace !== "tmpfs") visits.delete("tmpfs");
    visits.set(place, (visits.get(place) ?? 0) + 1);

    const count = await countVisit(await machine.up("shop"));
    assertEquals(count, visits.get(place), `from ${earlierForm} to ${form}`);
    [earlierForm, earlierPlace] = [form, place];
  }
});

ifAllowed.test("a table outlasts `stop` once its volume is no longer a tmpfs", async () => {
  const fileWith = (form) =>
    `services:
  db:
    image: postgres:16
    environment: { POSTGRES_PASSWORD: secret }
    ports: ["5432"]
    volumes: [data:/var/lib/postgresql/data]
volumes: { data: ${form} }`;
  await using machine = await TestMachine.start(["shop"], { "shop/compose.yaml": fileWith(TMPFS) });
  await machine.up("shop");

  machine.write("shop/compose.yaml", fileWith(""));
  const { stderr } = await machine.run("shop", "up -d");
  assertStringIncludes(stderr, "db now mounts data in place of a tmpfs");
  assertEquals(await countVisit(await machine.up("shop")), 1);
  await machine.ok("shop", "stop db");
  assertEquals(await countVisit(await machine.up("shop")), 2);
});

ifAllowed.test("`compose up` recreates a server whose data moves without a change of its keys", async () => {
  const lending = (mount) =>
    redisWith(
      "",
      `  files: { image: redis:7, profiles: [no], volumes: [${mount}] }`,
      "volumes_from: [files]",
    ) +
    "\nvolumes: { a: , b: }";
  const configured = (dir) =>
    redisWith(
      "a:/a, b:/b",
      `volumes: { a: , b: }\nconfigs: { conf: { content: "dir ${dir}" } }`,
      "command: redis-server /conf, configs: [conf]",
    );
  const changes = [
    [withVolume("{}"), withVolume("{ external: true }"), "data in place of shop_data"],
    [withVolume("{}"), withVolume(TMPFS), "no longer mounts data"],
    [lending("a:/data"), lending("b:/data"), "b in place of a"],
    [configured("/a"), configured("/b"), "b in place of a"],
  ];
  for (const [before, after, note] of changes) {
    await using machine = await TestMachine.start(["shop"], { "shop/compose.yaml": before });
    await machine.ok("shop", "compose up -d --no-deps db");
    machine.write("shop/compose.yaml", after);
    const { stderr } = await machine.run("shop", "compose up -d --no-deps db");
    assertStringIncludes(stderr, "shop-db-1 Recreated", after);
    assertStringIncludes(stderr, note);
  }
});

ifAllowed.test("`up --no-recreate` leaves a stopped container on its data", async () => {
  await using machine = await TestMachine.start(["shop"], { "shop/compose.yaml": withVolume("") });
  await countVisit(await machine.up("shop"));
  await machine.ok("shop", "stop db");
  machine.write("shop/compose.yaml", withVolume(TMPFS));
  assertEquals(await countVisit(await machine.up("shop", "--no-recreate")), 2);
});

/** Returns a file in which `db-test` copies `db`, but for its mount. */
function twins(mount: string, twinMount: string = mount): string {
  return `services:
  db: &db { image: redis:7, ports: ["6379"], volumes: ["${mount}"] }
  db-test: { <<: *db, profiles: [test], volumes: ["${twinMount}"] }
volumes: { data: , alias: { name: shop_data }, folder: { driver_opts: { o: bind, device: ./files } } }`;
}

const SHARED_MOUNTS = [
  ["data:/data", "data:/data"],
  ["data:/data", "alias:/data"],
  ["./files:/data", "./files:/data"],
  ["./files:/data", "folder:/data"],
  ["./files:/data:ro", "./files:/data"],
];

/** The commands that move data, aimed at the twin. */
const MOVING_COMMANDS = [
  "reset --yes db-test",
  "reset --yes --purge db-test",
  "up -d db-test",
  "up -d --renew-anon-volumes db-test",
  "compose rm --force --stop --volumes db-test",
  "down db-test",
  "down --volumes --yes db-test",
  "undo",
  "volume rm shop_data",
  "docker volume rm shop_data",
  "docker volume prune --all --force",
];

ifAllowed.test("no command for another service moves the folder of a running server", async () => {
  for (const mounts of SHARED_MOUNTS) {
    const files = { "shop/compose.yaml": twins(...mounts), "shop/files/.keep": "" };
    await using machine = await TestMachine.start(["shop"], files);
    await countVisit(await machine.up("shop"));

    for (const [index, line] of MOVING_COMMANDS.entries()) {
      const { code, stderr } = await machine.run("shop", line);
      if (line.startsWith("reset")) {
        assertEquals(code, 1, `${mounts}: ${line}`);
        assertMatch(
          stderr,
          /shop-db-1 runs on the data of db-test, .* stop db --project-name shop/,
        );
      }
      // `up` fails for a server that has lost its folder.
      assertEquals(await countVisit(await machine.up("shop")), index + 2, `${mounts}: ${line}`);
    }
  }
});

ifAllowed.test("`reset` of two services with one volume empties it once", async () => {
  await using machine = await TestMachine.start(["shop"], {
    "shop/compose.yaml": twins("data:/data"),
  });
  for (const names of ["", " db db-test", " db-test db"]) {
    await countVisit(await machine.up("shop"));
    await machine.ok("shop", `reset --yes${names}`);
    assertEquals(await countVisit(await machine.up("shop")), 1, names);
  }
});

ifAllowed.test("`reset` refuses while a container of `docker run` has the project's volume", async () => {
  await using machine = await TestMachine.start(["shop"], { "shop/compose.yaml": withVolume("") });
  await countVisit(await machine.up("shop"));
  await machine.ok("shop", "stop db");
  await machine.ok("shop", "docker run -d --name guest -v shop_data:/data redis:7");

  const { code, stderr } = await machine.run("shop", "reset --yes");
  assert(code === 1 && stderr.includes('Stop it first: "docker stop guest"'), stderr);
  await machine.ok("shop", "docker stop guest");
  assertEquals(await countVisit(await machine.up("shop")), 2);
});
