/** Generates a migration from `models.ts`, with the title in the argument, and applies it. */
import {
  generateMigration,
  migrateUp,
  readMigrations,
  writeMigration,
} from "@groundwork/std/orm/migrations";
import process from "node:process";
import { db } from "./environment.ts";
import * as models from "./models.ts";

const title = process.argv[2] ?? "change";
const earlier = await readMigrations("migrations");
const migration = await generateMigration(earlier, Object.values(models), title, {}, db);
if (migration !== undefined) await writeMigration("migrations", migration);

await migrateUp(db, await readMigrations("migrations"));
await db.close();
