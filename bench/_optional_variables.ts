/**
 * Without `--allow-env`, gives the peers an empty environment. Many of npm's packages look for a
 * variable such as `DEBUG` as they load, so a comparison imports this before them.
 */
import process from "node:process";

if (Deno.permissions.querySync({ name: "env" }).state !== "granted") process.env = {};
