/** The script of a database's page. */
import { byId } from "./dom.ts";
import { startEditor } from "./editor.ts";

if (byId("statement")) startEditor(byId("statement"));
