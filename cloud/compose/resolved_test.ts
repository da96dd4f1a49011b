// @ts-nocheck: tests need no type annotations
import { assertEquals, assertNotEquals } from "@std/assert";
import { join } from "@std/path";
import { ifAllowed } from "../../_internal/testing/permissions.ts";
import { projectOf, readProject, servicesOf } from "../compose_file/project.ts";
import { folderWith } from "../testing/_test_folder.ts";
import { digestOf, resolvedDocument } from "./resolved.ts";

ifAllowed.test("`resolvedDocument()` gives every key its long form", () => {
  using folder = folderWith({
    "compose.yaml": `name: My.Shop
services:
  web:
    build: { context: app, args: [B=2, A] }
    command: run "a b"
    x-note: dropped
    user: null
    labels: [z=1, a=2]
    ports: ["127.0.0.1:80:8080", "80-82:53/UDP", "90", "90"]
    expose: [1, 1]
    volumes:
      - ./old:/src
      - ./src:/src:ro
      - { type: volume, source: data, target: /data, volume: { nocopy: true } }
    secrets: [key, { source: key, target: other }]
    healthcheck: { test: exit 0, retries: 2 }
    networks: [back]
    links: [db]
    depends_on: { git: { condition: service_healthy, required: false } }
  db: { build: { dockerfile_inline: FROM scratch }, network_mode: host }
  git: { build: "https://example.invalid/a.git", environment: [A=1] }
networks: { back: { external: true } }
volumes: { data: null, named: { name: all } }
secrets: { key: { file: key.txt } }`,
  });
  const at = (name) => join(folder.path, name);
  const project = readProject({ files: [at("compose.yaml")], env: {} });
  const { services, ...resources } = resolvedDocument(project);

  assertEquals(Object.keys(services), ["db", "git", "web"]);
  assertEquals(Object.keys(services.web.labels), ["a", "z"]);
  assertEquals(services.web, {
    build: { context: at("app"), dockerfile: "Dockerfile", args: { A: null, B: "2" } },
    command: ["run", "a b"],
    labels: { a: "2", z: "1" },
    ports: [
      { mode: "ingress", host_ip: "127.0.0.1", target: 8080, published: "80", protocol: "tcp" },
      { mode: "ingress", target: 53, published: "80-82", protocol: "udp" },
      { mode: "ingress", target: 90, protocol: "tcp" },
    ],
    expose: ["1"],
    volumes: [
      { type: "bind", source: at("src"), target: "/src", read_only: true, bind: {} },
      { type: "volume", source: "data", target: "/data", volume: { nocopy: true } },
    ],
    secrets: [{ source: "key" }, { source: "key", target: "other" }],
    healthcheck: { test: ["CMD-SHELL", "exit 0"], retries: 2 },
    networks: { back: null },
    links: ["db"],
    depends_on: {
      db: { condition: "service_started", restart: true, required: true },
      git: { condition: "service_healthy", required: false },
    },
  });
  assertEquals(services.db, {
    build: { context: folder.path, dockerfile_inline: "FROM scratch" },
    network_mode: "host",
  });
  assertEquals(services.git, {
    build: { context: "https://example.invalid/a.git", dockerfile: "Dockerfile" },
    environment: { A: "1" },
    networks: { default: null },
  });
  assertEquals(resources, {
    name: "myshop",
    networks: { back: { name: "back", external: true }, default: { name: "myshop_default" } },
    volumes: { data: { name: "myshop_data" }, named: { name: "all" } },
    secrets: { key: { name: "myshop_key", file: at("key.txt") } },
  });
  assertEquals(Object.keys(resolvedDocument(project, ["web"]).networks), ["back"]);
});

Deno.test("`digestOf()` changes with what makes Compose recreate a container, and nothing else", () => {
  const digest = (keys, { folder = "/a", volume = {} } = {}) => {
    const db = { image: "redis", volumes: ["./conf:/conf", "data:/data", "/tmp"], ...keys };
    const project = projectOf({ services: { db }, volumes: { data: volume } }, folder);
    const { file, services } = servicesOf(project);
    return digestOf(services[0], file);
  };
  const usual = digest({});
  assertEquals(digest({ profiles: ["a"], scale: 1, hostname: undefined }), usual);
  assertEquals(digest({}, { folder: "/moved" }), usual);
  assertNotEquals(
    digest({ environment: { A: "$NOT_A_VARIABLE" } }),
    digest({ environment: { A: "" } }),
  );
  assertNotEquals(digest({}, { volume: { name: "other" } }), usual);
});
