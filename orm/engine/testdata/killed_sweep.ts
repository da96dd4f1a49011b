// Truncates the table `t`, and kills itself once the first part of the old rows has left the store.
import { clusters } from "../engine.ts";
import { Engine } from "../mod.ts";

const engine = await Engine.open(Deno.args[0]);
const { store } = clusters.get(engine)!.folder!, write = store.write.bind(store);
let writes = 0;
store.write = (...args) => {
  if (++writes > 2) Deno.kill(Deno.pid, "SIGKILL");
  return write(...args);
};
await engine.query("truncate t; insert into t values (7)");
