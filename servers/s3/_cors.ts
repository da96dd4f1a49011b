/** The CORS rules of buckets (S3 User Guide, "Elements of a CORS configuration"). */
import type { Call, Fields, Reply } from "./_call.ts";
import type { CorsRule } from "./_records.ts";
import { matchesWildcard } from "./_wildcard.ts";
import { malformedXml, type XmlElement } from "./_xml.ts";
import { S3Error } from "./s3_error.ts";

const METHODS = ["GET", "PUT", "POST", "DELETE", "HEAD"];
const MAX_RULES = 100;
const VARY = "Origin, Access-Control-Request-Headers, Access-Control-Request-Method";

function readRule(element: XmlElement): CorsRule {
  const maxAge = element.textOf("MaxAgeSeconds");
  const rule: CorsRule = {
    ID: element.textOf("ID"),
    AllowedOrigin: element.textsOf("AllowedOrigin"),
    AllowedMethod: element.textsOf("AllowedMethod"),
    AllowedHeader: element.textsOf("AllowedHeader"),
    ExposeHeader: element.textsOf("ExposeHeader"),
    MaxAgeSeconds: maxAge === undefined ? undefined : Number(maxAge),
  };
  if (rule.AllowedOrigin.length === 0 || rule.AllowedMethod.length === 0) {
    throw malformedXml("a CORSRule needs an AllowedOrigin and an AllowedMethod");
  }
  if (!/^\d{1,10}$/.test(maxAge ?? "0")) throw malformedXml("MaxAgeSeconds must be a number");

  const invalid = rule.AllowedMethod.find((method) => !METHODS.includes(method)) ??
    [...rule.AllowedOrigin, ...rule.AllowedHeader].find((text) => text.split("*").length > 2) ??
    rule.ExposeHeader.find((name) => !/^[\w.-]+$/.test(name));
  if (invalid !== undefined) {
    throw new S3Error("InvalidRequest", `A CORS rule cannot have the value "${invalid}".`);
  }
  return rule;
}

/** Reads a `CORSConfiguration`. */
export function readCorsRules(root: XmlElement): CorsRule[] {
  const rules = root.all("CORSRule");
  if (rules.length === 0 || rules.length > MAX_RULES) {
    throw malformedXml(`it must have 1 to ${MAX_RULES} elements CORSRule`);
  }
  return rules.map(readRule);
}

function rulesOf({ store, bucketName, settings }: Call): readonly CorsRule[] {
  return store.findBucket(bucketName)?.cors ?? [{
    AllowedOrigin: settings.allowedOrigins,
    AllowedMethod: METHODS,
    AllowedHeader: ["*"],
    ExposeHeader: ["ETag", "*"],
  }];
}

/** Returns the CORS fields of the response, if the request has an origin that a rule allows. */
export function corsFields(call: Call): Fields | undefined {
  const origin = call.headers.get("origin");
  if (origin === undefined) return undefined;

  const method = call.headers.get("access-control-request-method") ?? call.method;
  const requested = call.headers.get("access-control-request-headers")?.toLowerCase();
  const names = requested?.split(",").map((name) => name.trim()).filter(Boolean) ?? [];
  const rule = rulesOf(call).find(({ AllowedOrigin, AllowedMethod, AllowedHeader }) =>
    AllowedOrigin.some((pattern) => matchesWildcard(pattern, origin)) &&
    AllowedMethod.includes(method) &&
    names.every((name) =>
      AllowedHeader.some((pattern) => matchesWildcard(pattern.toLowerCase(), name))
    )
  );
  if (rule === undefined) return undefined;

  const isForAll = rule.AllowedOrigin.includes("*");
  return {
    "Access-Control-Allow-Origin": isForAll ? "*" : origin,
    "Access-Control-Allow-Credentials": isForAll ? undefined : "true",
    "Access-Control-Allow-Methods": rule.AllowedMethod.join(", "),
    "Access-Control-Allow-Headers": names.join(", ") || undefined,
    "Access-Control-Expose-Headers": rule.ExposeHeader.join(", ") || undefined,
    "Access-Control-Max-Age": rule.MaxAgeSeconds?.toString(),
    "Vary": VARY,
  };
}

/** Answers `OPTIONS`, given the result of {@linkcode corsFields}. */
export function preflight({ headers }: Call, fields: Fields | undefined): Reply {
  if (!headers.has("origin") || !headers.has("access-control-request-method")) {
    throw new S3Error("BadRequest", "OPTIONS needs Origin and Access-Control-Request-Method.");
  }
  if (fields !== undefined) return {};
  throw new S3Error("AccessForbidden", "No CORS rule of the bucket allows this request.");
}
