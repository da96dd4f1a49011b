/** The console's page for S3: it browses buckets, and uploads, downloads and deletes objects. */
import { encode, listObjects, presignedUrl } from "../../../servers/s3/internal.ts";
import type { S3Options } from "../../../servers/s3/mod.ts";
import { type Context, HttpError } from "../../../web/mod.ts";
import { serveModule } from "../../console/assets.ts";
import { checkSeen } from "../../console/marks.ts";
import { readUploads } from "../../console/uploads.ts";
import type { ConsolePage } from "../../stack/service.ts";
import { type LinkTo, listBuckets, listFolder, markOfObject, type Place } from "./_page_listing.ts";
import { STYLE, TEMPLATE } from "./_page_markup.ts";
import { describeObject, serveObject, targetOf } from "./_page_object.ts";
import { type OpenS3, problemOf } from "./_settings.ts";
import { DEFAULT_KEY, S3 } from "./definition.ts";

/** Signature Version 4 allows a week at most. */
const LINK_LIFETIMES = [
  { label: "1 hour", seconds: 3_600 },
  { label: "1 day", seconds: 86_400 },
  { label: "7 days", seconds: 604_800 },
];

/** A store, with the address and the options of its server. */
interface RunningS3 extends OpenS3 {
  readonly endpoint: string;
  readonly options: S3Options;
}

/** The parameters of the page's addresses. Those that are missing are empty. */
type Query = Place & Readonly<Record<"key" | "search" | "after", string>>;

function queryOf({ url }: Context): Query {
  const { bucket = "", prefix = "", key = "", search = "", after = "" } = Object.fromEntries(
    url.searchParams,
  );
  return { bucket, prefix, key, search, after };
}

/** Keys are in the query, since a browser would resolve the dots in a path. */
function linker(path: string): LinkTo {
  return (query, route = "") => {
    const given = Object.entries(query).filter(([, value]) => value !== "");
    return given.length === 0 ? path + route : `${path}${route}?${new URLSearchParams(given)}`;
  };
}

function crumbsOf({ bucket, prefix }: Place, linkTo: LinkTo): object[] {
  const crumbs = [{ name: "Buckets", href: linkTo({}) }];
  if (bucket !== "") crumbs.push({ name: bucket, href: linkTo({ bucket }) });

  let above = "";
  for (const folder of prefix.match(/[^/]*\/|[^/]+$/g) ?? []) {
    above += folder;
    crumbs.push({ name: folder.replace(/(?<=.)\/$/, ""), href: linkTo({ bucket, prefix: above }) });
  }
  crumbs.at(-1)!.href = "";
  return crumbs;
}

async function describeList({ store }: OpenS3, query: Query, linkTo: LinkTo): Promise<object> {
  const { bucket, prefix, search, after } = query;
  if (bucket !== "" && store.findBucket(bucket) === undefined) {
    throw new HttpError(404, "There is no such bucket.");
  }

  const { rows, last } = await (bucket === "" ? listBuckets : listFolder)(store, query, linkTo);
  return {
    ...query,
    rows,
    crumbs: crumbsOf(query, linkTo),
    here: linkTo({ bucket, prefix }),
    first: after && linkTo({ bucket, prefix, search }),
    next: last && linkTo({ bucket, prefix, search, after: last }),
  };
}

function findObject({ store }: OpenS3, bucket: string, key: string) {
  if (store.findBucket(bucket) === undefined) return undefined;
  const query = { bucket, prefix: key, delimiter: "", marker: "", maxEntries: 1 };
  return listObjects(store, query).items.find(({ name }) => name === key)?.item;
}

function signLink(s3: RunningS3, { bucket, key }: Query, expiresSeconds: number): string {
  if (!LINK_LIFETIMES.some(({ seconds }) => seconds === expiresSeconds)) {
    throw new HttpError(400, "Choose how long the link is valid.");
  }
  const { accessKey = DEFAULT_KEY, password: secretKey = DEFAULT_KEY, region } = s3.options;
  const grant = { endpoint: s3.endpoint, region, bucket, key, expiresSeconds };
  return presignedUrl({ accessKey, secretKey }, grant);
}

/** With `linkSeconds`, the details include a signed link. */
async function describeDetails(
  s3: RunningS3,
  query: Query,
  linkTo: LinkTo,
  linkSeconds?: number,
): Promise<object> {
  const { bucket, key } = query;
  const prefix = key.slice(0, key.lastIndexOf("/") + 1);
  return {
    crumbs: crumbsOf({ bucket, prefix: key }, linkTo),
    here: linkTo({ bucket, prefix }),
    object: {
      ...await describeObject(s3, query),
      name: key.slice(prefix.length) || key,
      id: encode(key),
      seen: markOfObject(findObject(s3, bucket, key)),
      source: linkTo({ bucket, key }, "/object"),
      download: linkTo({ bucket, key }, "/download"),
      lifetimes: LINK_LIFETIMES.map(({ label, seconds }) => (
        { label, seconds, isChosen: seconds === linkSeconds }
      )),
      signedUrl: linkSeconds !== undefined && signLink(s3, query, linkSeconds),
    },
  };
}

async function ask({ handler }: OpenS3, target: string, init: RequestInit): Promise<void> {
  const response = await handler.asOwner(target, init);
  const problem = await problemOf(response);
  if (problem !== undefined) throw new HttpError(response.status, problem);
}

/** A folder is an empty object whose key ends with a slash. */
async function createFolder(s3: OpenS3, { bucket, prefix }: Place, name: string): Promise<void> {
  const parts = name.replace(/\/$/, "").split("/");
  if (bucket === "" || parts.some((part) => ["", ".", ".."].includes(part.trim()))) {
    throw new HttpError(400, `"${name}" is not a valid name for a folder.`);
  }

  const key = `${prefix}${parts.join("/")}/`;
  const below = { bucket, prefix: key, delimiter: "", marker: "", maxEntries: 1 };
  if (listObjects(s3.store, below).items.length > 0) {
    throw new HttpError(409, `The folder "${name}" already exists.`);
  }
  await ask(s3, targetOf(bucket, key), { method: "PUT", body: new Uint8Array() });
}

async function change(s3: OpenS3, request: Request, place: Place): Promise<void> {
  const { bucket, prefix } = place;
  if (request.headers.get("content-type")?.startsWith("multipart/")) {
    const isTaken = (name: string) => findObject(s3, bucket, prefix + name) !== undefined;
    for await (const { name, part: { type, body } } of readUploads(request, isTaken)) {
      if (bucket === "") continue;
      const init = { method: "PUT", headers: { "content-type": type }, body };
      await ask(s3, targetOf(bucket, prefix + name), init);
    }
    return;
  }

  const form = new URLSearchParams(await request.text());
  const [created, folder] = [form.get("create"), form.get("folder")];
  // An ID has no spaces. After that of an object comes its mark.
  const [deleted, seen] = form.get("delete")?.split(" ") ?? [];
  if (created && s3.store.findBucket(created)) {
    throw new HttpError(409, `The bucket "${created}" already exists.`);
  }
  if (created) await ask(s3, targetOf(created, ""), { method: "PUT" });
  if (folder !== null) await createFolder(s3, place, folder);
  if (!deleted) return;
  if (seen) {
    const key = decodeURIComponent(deleted);
    checkSeen(seen, markOfObject(findObject(s3, bucket, key)), `The object ${key}`);
  }
  const target = bucket === "" ? targetOf(deleted, "") : targetOf(bucket, "") + deleted;
  await ask(s3, target, { method: "DELETE" });
}

/** The page `/s3`. `running` returns the store while the service runs. */
export function s3Page(running: () => RunningS3 | undefined): ConsolePage {
  return {
    ...S3.page,
    mount(console) {
      console.template(TEMPLATE);
      const styles = [console.asset("s3.css", STYLE)];
      const scripts = [serveModule(console, "upload")];
      const linkTo = linker(console.path);

      const show = (c: Context, data: object, status = 200): Response => {
        const { endpoint, options } = running() ?? {};
        const accessKey = options?.password !== undefined && (options.accessKey ?? DEFAULT_KEY);
        const defaultSecret = options?.password === DEFAULT_KEY && DEFAULT_KEY;
        const header = { endpoint, accessKey, defaultSecret };
        const title = queryOf(c).bucket || "S3";
        return console.render(c, { ...data, ...header }, { title, status, styles, scripts });
      };

      // Through `handle`, since an upload is larger than a form may be.
      type Answer = (s3: RunningS3, c: Context, query: Query) => Promise<Response>;
      const route = (pattern: string, answer: Answer) =>
        console.handle(pattern, async (_, c) => {
          try {
            const s3 = running();
            if (s3 === undefined) throw new HttpError(503, "The object store is not running.");
            await s3.handler.expire();
            return await answer(s3, c, queryOf(c));
          } catch (error) {
            if (!(error instanceof HttpError)) throw error;
            const back = console.path + (c.method === "POST" ? c.url.search : "");
            return show(c, { problem: error.message, back }, error.status);
          }
        });

      route("/", async (s3, c, query) => {
        if (c.method !== "POST") return show(c, await describeList(s3, query, linkTo));
        try {
          await change(s3, c.lazyReq, query);
        } catch (error) {
          if (!(error instanceof HttpError)) throw error;
          const list = await describeList(s3, query, linkTo);
          return show(c, { ...list, refusal: error.message }, error.status);
        }
        return c.redirect(linkTo(query), 303);
      });
      route("/details", async (s3, c, query) => {
        const form = c.method === "POST" ? new URLSearchParams(await c.lazyReq.text()) : undefined;
        const linkSeconds = form && Number(form.get("seconds"));
        return show(c, await describeDetails(s3, query, linkTo, linkSeconds));
      });
      route("/object", (s3, c, query) => serveObject(s3, query, c.lazyReq, "inline"));
      route("/download", (s3, c, query) => serveObject(s3, query, c.lazyReq, "attachment"));
    },
  };
}
