// @ts-nocheck: tests need no type annotations
import { assert, assertEquals } from "@std/assert";
import { createHash } from "node:crypto";
import { readdirSync } from "node:fs";
import { lifeContract } from "../../../_internal/testing/life_contract.ts";
import { DATABASE_WORK, withSmallDatabase } from "../../../kv/tests/_test_small_database.ts";
import { BLOBS_FOLDER, KEYS, read } from "../_records.ts";
import { TestS3, textsIn } from "../_test_client.ts";

const DAY = 86_400_000;
/** `plain` may have a lifecycle rule, and `versions` may have versioning. */
const BUCKETS = ["plain", "versions"];
const EXPIRY_DAYS = 2;
const LIFECYCLE = "<LifecycleConfiguration><Rule><Filter/><Status>Enabled</Status>" +
  `<Expiration><Days>${EXPIRY_DAYS}</Days></Expiration></Rule></LifecycleConfiguration>`;
/** A body of this many words is stored in a file of its own. */
const FILE_WORDS = 6_600;

const md5 = (text, encoding = "hex") => createHash("md5").update(text).digest(encoding);
const drawKey = ({ random }) => `k${random.below(4)}`;
const drawBody = (life) => life.text(10).repeat(life.random.pick([1, 100, FILE_WORDS]));

async function send(s3, line, body, headers = body && { "content-md5": md5(body, "base64") }) {
  const answer = await s3.send(line, body, headers);
  assert(answer.status < 300, `${line}: ${answer.text}`);
  return answer;
}

/** The versions of a bucket that have not expired, from new to old. */
function liveVersions({ versions, hasRule }, { clock }) {
  const today = Math.floor(clock.now() / DAY);
  return versions.filter(({ day }) => !hasRule || today <= day + EXPIRY_DAYS);
}

/** Adds a version to the model. Without a digest, it is a deletion. */
function addVersion(bucket, { clock }, key, digest) {
  const isNull = bucket.versioning !== "Enabled";
  if (isNull) bucket.versions = bucket.versions.filter((old) => old.key !== key || !old.isNull);
  if (digest === undefined && bucket.versioning === undefined) return;
  bucket.versions.unshift({ key, digest, isNull, day: Math.floor(clock.now() / DAY) });
}

function drawObject(bucket, life) {
  const key = drawKey(life);
  const newest = bucket.versions.find((version) => version.key === key);
  return newest?.digest && newest;
}

async function listVersions(s3, name) {
  const { text } = await s3.send(`GET /${name}?versions`);
  return [...text.matchAll(/<(Version|DeleteMarker)>.*?<\/\1>/gs)].map(([text, kind]) => {
    const [key, id] = ["Key", "VersionId"].map((field) => textsIn({ text }, field)[0]);
    return { key, target: `/${name}/${key}?versionId=${id}`, isMarker: kind === "DeleteMarker" };
  });
}

/** Makes an operation on a bucket. If the bucket is missing, it creates that instead. */
function onBucket(run, names = BUCKETS) {
  return (s3, life) => {
    const name = life.random.pick(names);
    const bucket = life.model[name];
    life.note(`  in ${name}`);
    if (bucket === undefined) {
      life.model[name] = { name, versions: [], hasRule: false };
      return send(s3, `PUT /${name}`);
    }

    bucket.versions = liveVersions(bucket, life);
    return run(s3, life, bucket);
  };
}

/** Takes a bucket's multipart upload one step further. */
async function continueUpload(s3, life, bucket) {
  const { name, upload } = bucket;
  if (upload === undefined) {
    bucket.upload = { key: drawKey(life) };
    const answer = await send(s3, `POST /${name}/${bucket.upload.key}?uploads`);
    bucket.upload.id = textsIn(answer, "UploadId")[0];
    return;
  }

  const target = `/${name}/${upload.key}?uploadId=${upload.id}`;
  if (upload.digest === undefined || life.random.chance(0.2)) {
    const body = drawBody(life);
    upload.digest = md5(body);
    return await send(s3, `PUT ${target}&partNumber=1`, body);
  }

  bucket.upload = undefined;
  if (life.random.chance(0.2)) return await send(s3, `DELETE ${target}`);

  addVersion(bucket, life, upload.key, upload.digest);
  const part = `<Part><PartNumber>1</PartNumber><ETag>${upload.digest}</ETag></Part>`;
  await send(s3, `POST ${target}`, `<CompleteMultipartUpload>${part}</CompleteMultipartUpload>`);
}

async function listBucket(s3, name, add) {
  const [versioning] = textsIn(await send(s3, `GET /${name}?versioning`), "Status");
  add(name, `${versioning} ${await s3.outcome(`GET /${name}?lifecycle`) === 200}`);

  for (const { key, target, isMarker } of await listVersions(s3, name)) {
    const digest = isMarker ? undefined : md5((await send(s3, `GET ${target}`)).text);
    const [tag] = isMarker ? [] : textsIn(await send(s3, `GET ${target}&tagging`), "Value");
    const day = Math.floor(s3.store.version(name, key, target.split("=")[1]).modifiedMs / DAY);
    add(`${name}/${key}`, `${digest} ${tag} ${target.endsWith("=null")} ${day}`);
  }

  for (const id of textsIn(await send(s3, `GET /${name}?uploads`), "UploadId")) {
    add(`upload to ${name}`, `${id} ${s3.store.parts(id)[0]?.md5}`);
  }
}

function adderTo(listing) {
  return (key, text) => listing.set(key, `${listing.get(key) ?? ""}${text}; `);
}

lifeContract({
  name: "The S3 store",
  fixtures: { folder: new URL("../testdata/lives/store/", import.meta.url), format: 2 },
  jumpMs: DAY / 2,
  restarts: 20,
  begin: () => ({}),
  async open(life) {
    return await withSmallDatabase(() => TestS3.open({ clock: life.clock }, life.folder));
  },

  weights: { "PutObject": 5, "multipart upload": 4, "DeleteObject of a version": 4 },
  operations: {
    "PutObject": onBucket((s3, life, bucket) => {
      const [key, body] = [drawKey(life), drawBody(life)];
      addVersion(bucket, life, key, md5(body));
      return send(s3, `PUT /${bucket.name}/${key}`, body);
    }),
    "CopyObject": onBucket((s3, life, bucket) => {
      const [source, key] = [drawObject(bucket, life), drawKey(life)];
      if (!source || source.key === key) return;

      addVersion(bucket, life, key, source.digest);
      bucket.versions[0].tag = source.tag;
      const headers = { "x-amz-copy-source": `/${bucket.name}/${source.key}` };
      return send(s3, `PUT /${bucket.name}/${key}`, undefined, headers);
    }),
    "PutObjectTagging": onBucket((s3, life, bucket) => {
      const object = drawObject(bucket, life);
      if (!object) return;

      object.tag = life.text(5);
      const tags = `<TagSet><Tag><Key>t</Key><Value>${object.tag}</Value></Tag></TagSet>`;
      return send(s3, `PUT /${bucket.name}/${object.key}?tagging`, `<Tagging>${tags}</Tagging>`);
    }),
    "multipart upload": onBucket(continueUpload),
    "DeleteObject": onBucket((s3, life, bucket) => {
      const key = drawKey(life);
      addVersion(bucket, life, key, undefined);
      return send(s3, `DELETE /${bucket.name}/${key}`);
    }),
    "DeleteObject of a version": onBucket(async (s3, life, bucket) => {
      const version = life.random.pick(bucket.versions);
      if (!version) return;

      const hasKey = ({ key }) => key === version.key;
      const place = bucket.versions.filter(hasKey).indexOf(version);
      bucket.versions.splice(bucket.versions.indexOf(version), 1);
      await send(
        s3,
        `DELETE ${(await listVersions(s3, bucket.name)).filter(hasKey)[place].target}`,
      );
    }),
    "PutBucketVersioning": onBucket((s3, { random }, bucket) => {
      bucket.versioning = random.pick(["Enabled", "Enabled", "Suspended"]);
      const status = `<Status>${bucket.versioning}</Status>`;
      const body = `<VersioningConfiguration>${status}</VersioningConfiguration>`;
      return send(s3, "PUT /versions?versioning", body);
    }, ["versions"]),
    "put or delete a lifecycle rule": onBucket((s3, _life, bucket) => {
      bucket.hasRule = !bucket.hasRule;
      if (bucket.hasRule) return send(s3, "PUT /plain?lifecycle", LIFECYCLE);
      return send(s3, "DELETE /plain?lifecycle");
    }, ["plain"]),
    "DeleteBucket": onBucket((s3, life, { name }) => {
      delete life.model[name];
      return life.repeatable(s3, async (s3) => {
        for (const { target } of await listVersions(s3, name)) await send(s3, `DELETE ${target}`);
        await s3.send(`DELETE /${name}`);
      });
    }),
  },
  isDerived: (key) => key.startsWith("versions/"),

  async list(s3, { folder }) {
    const listing = new Map();
    for (const name of textsIn(await send(s3, "GET /"), "Name")) {
      if (BUCKETS.includes(name)) await listBucket(s3, name, adderTo(listing));
    }

    const isStray = (id) => read(s3.store.db, KEYS.file(id)) === undefined;
    assertEquals(readdirSync(`${folder}/${BLOBS_FOLDER}`).filter(isStray), [], "Stray files");
    return listing;
  },
  expected(model, life) {
    const listing = new Map();
    const add = adderTo(listing);
    for (const bucket of Object.values(model)) {
      const { name, versioning, hasRule, upload } = bucket;
      add(name, `${versioning} ${hasRule}`);
      for (const { key, digest, tag, isNull, day } of liveVersions(bucket, life)) {
        add(`${name}/${key}`, `${digest} ${tag} ${isNull} ${day}`);
      }
      if (upload) add(`upload to ${name}`, `${upload.id} ${upload.digest}`);
    }
    return listing;
  },

  work: { ...DATABASE_WORK, "removed blob": new RegExp(`^remove ${BLOBS_FOLDER}/`) },
  backup: (s3, path) => s3.store.backup(path),
  steady: {
    async "objects that expire"(s3, life, round) {
      if (round === 0) await send(s3, "PUT /box?lifecycle", LIFECYCLE);
      await send(s3, `PUT /box/small/${1_000 + round}`, life.text(30_000));
      await send(s3, `PUT /box/large/${1_000 + round}`, life.text(10).repeat(FILE_WORDS));
      await life.clock.advance(DAY);
    },
  },
});
