/** An upload by a browser's form (S3 API Reference, "POST Object"). */
import { Buffer } from "node:buffer";
import { type MultipartPart, readMultipart } from "../../web/internal.ts";
import { authorize } from "./_access.ts";
import { authenticateForm } from "./_authenticate.ts";
import { type Call, readKey, type Reply, xmlReply } from "./_call.ts";
import {
  MAX_OBJECT_TAGS,
  readDescription,
  readTagging,
  refuseMissingFeatures,
} from "./_description.ts";
import { Digests, fill, statedAlgorithm } from "./_payload.ts";
import { ANY_SIZE, checkPostPolicy } from "./_post_policy.ts";
import type { Description, Version } from "./_records.ts";
import { encode, encodePath } from "./_signing.ts";
import { commit, objectOf, uploadHeaders } from "./_write_operations.ts";
import { parseXml } from "./_xml.ts";
import { S3Error } from "./s3_error.ts";

/** The fields arrive before anything is known about the client. */
const FORM_LIMITS = { parts: 100, fieldBytes: 20 * 1024 };

type Form = Map<string, string>;

function describe(form: Form): Description {
  const headers = new Map([...form].map(([name, value]) => [
    name === "acl" ? "x-amz-acl" : name,
    Buffer.from(value).toString("latin1"),
  ]));
  const description = readDescription(headers);

  const tagging = form.get("tagging");
  if (tagging === undefined) return description;
  return { ...description, tags: readTagging(parseXml(tagging, "Tagging"), MAX_OBJECT_TAGS) };
}

async function store(call: Call, form: Form, file: MultipartPart): Promise<Version> {
  const key = form.get("key")?.replaceAll("${filename}", () => file.filename ?? "");
  if (!key) throw new S3Error("InvalidArgument", "The form needs a field key before its file.");
  call.key = readKey(call, key);
  form.set("key", key).set("bucket", call.bucketName);

  authenticateForm(call, form);
  if (!call.isOwner && !call.account && !call.settings.flavor.hasAnonymousForms) {
    throw new S3Error("AuthorizationQueryParametersError", "A form must be signed.");
  }
  const sizes = form.has("policy") ? checkPostPolicy(form, call.store.clock.now()) : ANY_SIZE;
  authorize(call, "s3:PutObject", call.bucket(), { key: call.key });
  refuseMissingFeatures(form);
  if (call.settings.flavor.takesTypeOfFile && !form.has("content-type")) {
    form.set("content-type", file.type);
  }
  const description = describe(form);

  using draft = call.store.draft();
  const digests = new Digests(form, statedAlgorithm(form));
  const maxBytes = Math.min(sizes.maxBytes, call.settings.limits.maxUploadBytes);
  const part = await fill(draft, digests, maxBytes, async (take) => {
    for await (const bytes of file.body) await take(bytes);
  });
  if (part.sizeBytes < sizes.minBytes) {
    throw new S3Error("EntityTooSmall", `The file must have at least ${sizes.minBytes} bytes.`);
  }
  return await commit(call, objectOf(description, part), draft);
}

function replyTo(call: Call, form: Form, version: Version): Reply {
  const { bucketName: Bucket, key: Key } = call;
  const ETag = `"${version.etag}"`;
  const Location = `${call.origin}${call.path.replace(/\/$/, "")}/${encodePath(Key)}`;
  const headers = { ...uploadHeaders(call, version), Location };

  const redirect = URL.parse(form.get("success_action_redirect") ?? form.get("redirect") ?? "");
  if (redirect !== null) {
    const added = `bucket=${Bucket}&key=${encode(Key)}&etag=${encode(ETag)}`;
    redirect.search += redirect.search === "" ? added : `&${added}`;
    return { status: 303, headers: { ...headers, Location: redirect.href } };
  }

  const status = form.get("success_action_status");
  if (status !== "201") return { status: status === "200" ? 200 : 204, headers };
  return { ...xmlReply("PostResponse", { Location, Bucket, Key, ETag }, headers), status: 201 };
}

export async function postObject(call: Call): Promise<Reply> {
  const { request } = call;
  if (!/^multipart\/form-data/i.test(call.headers.get("content-type") ?? "")) {
    throw new S3Error("MalformedPOSTRequest", "A POST to a bucket must be multipart/form-data.");
  }

  // Fields after the file are ignored.
  const form: Form = new Map();
  for await (const part of readMultipart(request, FORM_LIMITS)) {
    const name = part.name.toLowerCase();
    if (name === "file") return replyTo(call, form, await store(call, form, part));
    form.set(name, await part.text());
  }
  throw new S3Error("InvalidArgument", "The form needs a field file.");
}
