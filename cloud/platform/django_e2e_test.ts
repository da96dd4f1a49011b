import "../../_internal/testing/whole_file_if_allowed.ts";
import { existsSync } from "node:fs";
import { IS_SOAK, setting } from "../../_internal/testing/settings.ts";
import { sandboxedTest } from "../container/_test_sandbox.ts";

const NAME =
  "Django on three machines survives an update, a bad release and the loss of its database";
/** Where Debian's packages that are not installed have been unpacked with `dpkg -x`. */
const UNPACKED = setting("GROUNDWORK_PACKAGES") ?? "";
const PACKAGES = {
  "python3-django": "/usr/lib/python3/dist-packages/django",
  "python3-gunicorn": "/usr/lib/python3/dist-packages/gunicorn",
  "python3-psycopg2": "/usr/lib/python3/dist-packages/psycopg2",
  "postgresql-15": "/usr/lib/postgresql/15/bin/postgres",
  "nginx": "/usr/sbin/nginx",
  "iproute2": "/usr/sbin/ip",
};
const missing = Object.entries(PACKAGES)
  .filter(([, path]) => !existsSync(path) && !existsSync(UNPACKED + path)).map(([name]) => name);
const needs = IS_SOAK ? missing.join(", ") : "GROUNDWORK_SOAK";

if (needs) Deno.test(`${NAME} (needs ${needs})`, { ignore: true }, () => {});
else await sandboxedTest(NAME, new URL("./_test_django.ts", import.meta.url));
