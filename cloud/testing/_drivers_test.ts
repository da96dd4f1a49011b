import { assertEquals } from "@std/assert";
import { ifAllowed } from "../../_internal/testing/permissions.ts";
import { enterFolder } from "../compose/_test_commands.ts";
import { listDriverServices } from "./_drivers.ts";

const CASES: Record<string, readonly [files: Record<string, object>, services: string[]]> = {
  "packages of npm in deno.json": [
    { "deno.json": { imports: { cache: "npm:ioredis@>=5", amqplib: "npm:amqplib" } } },
    ["redis", "rabbitmq"],
  ],
  "packages of JSR and deno.land": [
    {
      "deno.jsonc": {
        imports: { a: "jsr:@db/postgres@^0.19", b: "https://deno.land/x/redis@v0.32.0/mod.ts" },
      },
    },
    ["postgres", "redis"],
  ],
  "the import map of a member": [
    {
      "deno.json": { workspace: ["api"] },
      "api/deno.json": { importMap: "map.json" },
      "api/map.json": { imports: { "pg/": "npm:/pg@8/" } },
    },
    ["postgres"],
  ],
  "a peer dependency": [{ "package.json": { peerDependencies: { redis: ">=5" } } }, ["redis"]],
  "names that only resemble a driver": [
    {
      "deno.json": { imports: { redis: "./redis.ts", db: "jsr:@db/sqlite" } },
      "package.json": { dependencies: { "ioredis-mock": "8", "@acme/postgres-errors": "1" } },
    },
    [],
  ],
};

for (const [name, [files, services]] of Object.entries(CASES)) {
  ifAllowed.test(`\`listDriverServices()\` reads ${name}`, () => {
    const texts = Object.entries(files).map(([path, value]) => [path, JSON.stringify(value)]);
    using _folder = enterFolder({ ".git": "", ...Object.fromEntries(texts) });
    assertEquals(listDriverServices(), services);
  });
}
