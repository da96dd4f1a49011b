/** Like `migrations.mjs`, with the import that puts the SQL engine into a bundle. */
import "@groundwork/std/servers/postgres";
import "./migrations.mjs";
