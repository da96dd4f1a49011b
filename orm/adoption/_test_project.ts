// @ts-nocheck: tests need no type annotations
/** An application that has adopted its database, and goes on by editing its models' source. */
import { assert } from "@std/assert";
import * as orm from "../mod.ts";
import {
  adoptDatabase,
  checkSchema,
  generateMigration,
  introspect,
  migrateDown,
  migrateUp,
  modelSource,
} from "../migrations.ts";

/** Evaluates a module of models, and returns its exports. Edits need not add imports. */
export function evaluate(source) {
  const names = Array.from(source.matchAll(/^export const (\S+)/gm), ([, name]) => name);
  const code = source.replace(/^import .*/, "").replaceAll(/^export /gm, "")
    .replaceAll(/\(\): Column(?:\[\])? =>/g, "() =>");
  return new Function("orm", `with (orm) { ${code}; return { ${names} }; }`)({ ...orm });
}

export class Project {
  static async adopt(db, options = {}, trial = {}) {
    const source = modelSource(await introspect(db, { values: true }), options);
    return new Project(db, source, await adoptDatabase(db, [], "baseline", trial), trial);
  }

  constructor(db, source, migrations, trial = {}) {
    this.db = db;
    this.source = source;
    this.migrations = migrations;
    this.trial = trial;
  }

  get models() {
    return evaluate(this.source);
  }

  get tables() {
    return Object.values(this.models).filter((model) => orm.TABLE in model);
  }

  edit(pattern, replacement) {
    const edited = this.source.replace(pattern, replacement);
    assert(edited !== this.source, `${pattern} changes nothing in ${this.source}`);
    this.source = edited;
  }

  generate(renames = {}) {
    return generateMigration(
      this.migrations,
      this.tables,
      "next",
      renames,
      this.db,
      this.trial,
    );
  }

  /** Generates the next migration, applies it, and returns it. */
  async migrate(renames) {
    this.migrations.push(await this.generate(renames));
    await this.up();
    return this.migrations.at(-1);
  }

  up(db = this.db) {
    return migrateUp(db, this.migrations, { allowLoss: true, ...this.trial });
  }

  down() {
    return migrateDown(this.db, this.migrations, { allowLoss: true, ...this.trial });
  }

  async differences(db = this.db) {
    return (await checkSchema(db, this.tables)).statements;
  }
}
