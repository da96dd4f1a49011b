import { Engine } from "../mod.ts";

/** An engine that may read a temporary folder. `load` writes a file there and makes it the table `t`. */
export async function engineWithFiles() {
  const folder = await Deno.makeTempDir();
  const db = await Engine.open(undefined, { readableFolders: [folder] });
  return {
    db,
    folder,
    async load(name: string, content: string | Uint8Array, columns = "", options = "") {
      await Deno.writeFile(`${folder}/${name}`, await new Blob([content as BlobPart]).bytes());
      await db.query(`drop foreign table if exists t; create foreign table t (${columns})
        server files options (filename '${folder}/${name}' ${options && ","} ${options})`);
      return db;
    },
    async [Symbol.asyncDispose]() {
      await db.close();
      await Deno.remove(folder, { recursive: true });
    },
  };
}
