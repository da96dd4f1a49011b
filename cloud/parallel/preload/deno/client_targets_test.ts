// @ts-nocheck: tests need no type annotations
// Needs Deno: it belongs to the preload that only Deno loads.
import { assertEquals } from "@std/assert";
import { listLocalPorts } from "./client_targets.ts";

Deno.test("`listLocalPorts()` reads a client's options, its variables and its default", () => {
  // Each has the words, the ports, and the variables.
  const cases = [
    [["redis-cli", "flushall"], [6379], { PGPORT: "7" }],
    [["valkey-cli", "-n", "2", "--raw", "-p", "7", "set", "-p", "6379"], [7]],
    [["redis-cli", "-u", "redis://me:8@[::1]:7/2", "ping"], [7]],
    [["redis-cli", "-u", "redis://localhost", "ping"], [6379]],
    [["redis-cli", "-h", "cache"], [6379]],
    [["redis-cli", "-h", "127.1"], [6379]],
    [["redis-cli", "-h", "cache.example.com"], []],
    [["redis-cli", "-h", "192.0.2.1"], []],
    [["redis-cli", "-s", "/tmp/redis.sock"], []],
    [["redis-cli", "--version"], []],
    [["psql"], [5432]],
    [["psql", "-c", "select 5432", "-v", "port=5432"], [7], { PGPORT: "7" }],
    [["psql", "-p", "8"], [8], { PGPORT: "7" }],
    [["psql", "-Atp8"], [8]],
    [["dropdb", "--port=8", "app"], [8]],
    [["pg_dump", "--port", "8", "-h", "/var/run/postgresql"], [8]],
    [["psql", "postgres://me:9@localhost:8/app", "-p", "7"], [8]],
    [["psql", "postgres://localhost/app"], [7], { PGPORT: "7" }],
    [["psql", "--dbname=postgresql:///app?port=8"], [8]],
    [["psql", "-d", "postgres://localhost:8,localhost/app"], [8, 5432]],
    [["psql", "-d", "dbname=app port = '8'"], [8], { PGPORT: "7" }],
    [["psql", "host=db.example.com"], []],
    [["psql"], [], { PGHOST: "db.example.com" }],
  ];

  for (const [[name, ...args], ports, env = {}] of cases) {
    assertEquals(listLocalPorts(name, args, (key) => env[key]), ports, args.join(" "));
  }
});
