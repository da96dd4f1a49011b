/** The search server on a free port, with its data in the folder that the argument names. */
import { SearchServer } from "../../servers/elasticsearch/mod.ts";

console.log((await SearchServer.start({ port: 0, dataDir: Deno.args[0]! })).port);
