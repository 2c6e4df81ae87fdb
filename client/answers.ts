/** Names for the API's answers, for the command line and other tools. All are derived from the routes. */
import type { InferRequestType } from "hono/client";
import type { BodyOf, EdgeApi } from "./typed.ts";

export type { ChangeAnswer as KeyEvent } from "../hub-core/base/wire/key-values.ts";
export type { CatalogEvent } from "../lib/catalog-events.ts";

type AnswerOf<Call extends (...input: never[]) => unknown> = BodyOf<Awaited<ReturnType<Call>>>;

/** One type for all members of a union. A field that only some of them have is optional. */
export type Merged<T, All = T> = T extends unknown
  ? T & { readonly [K in Exclude<KeyOfAny<All>, keyof T>]?: never }
  : never;
type KeyOfAny<T> = T extends unknown ? keyof T : never;

export type Health = AnswerOf<EdgeApi["health"]["$get"]>;
type GroupLogRoute = EdgeApi["admin"]["groups"][":group"]["log"];
export type GroupLog = AnswerOf<GroupLogRoute["$get"]>;
export type GroupLogRepair = InferRequestType<GroupLogRoute["$post"]>["json"];
export type HubStatus = AnswerOf<EdgeApi["api"]["status"]["$get"]>;
export type RegistryStatus = AnswerOf<EdgeApi["api"]["registry"]["status"]["$get"]>;
export type Cluster = AnswerOf<EdgeApi["api"]["clusters"][":id"]["$get"]>;
export type ServicePage = AnswerOf<EdgeApi["api"]["services"]["$get"]>;
export type ServiceDetail = AnswerOf<EdgeApi["api"]["services"][":name"]["$get"]>;
export type Slice = AnswerOf<EdgeApi["api"]["catalog"]["slice"]["$post"]>;
type SliceInput = InferRequestType<EdgeApi["api"]["catalog"]["slice"]["$post"]>["json"];
export type SliceRequest = {
  [Field in Exclude<keyof SliceInput, "digests" | "sketch">]-?: NonNullable<SliceInput[Field]>;
};
export type ProbeRules = AnswerOf<EdgeApi["api"]["latency"]["paths"]["$post"]>;
export type Topology = AnswerOf<EdgeApi["api"]["topology"]["$get"]>;
export type Consequences = AnswerOf<EdgeApi["api"]["simulate"]["$post"]>;
export type WeakSpots = AnswerOf<EdgeApi["api"]["weak-spots"]["$get"]>;
export type Incident = AnswerOf<EdgeApi["api"]["incidents"][":id"]["$get"]>;
export type Proposal = AnswerOf<EdgeApi["api"]["consensus"]["proposals"][":id"]["$get"]>;
export type Lease = AnswerOf<EdgeApi["api"]["leases"][":id"]["$get"]>;
export type KeyPage = AnswerOf<EdgeApi["api"]["state"]["$get"]>;
export type AuditPage = AnswerOf<EdgeApi["admin"]["audit"]["$get"]>;
export type HubSettings = AnswerOf<EdgeApi["admin"]["config"]["$get"]>;
export type Drain = AnswerOf<EdgeApi["admin"]["drain"]["$post"]>;
export type Departure = AnswerOf<EdgeApi["admin"]["shutdown"]["$post"]>;
export type Restored = AnswerOf<EdgeApi["admin"]["restore"]["$post"]>;
export type Revocation = AnswerOf<EdgeApi["admin"]["revocations"]["$post"]>;
export type ListedHub = RegistryStatus["hubs"][number];
/** A strong or an eventual key, as it is read, written or deleted. */
export type Key = Merged<AnswerOf<EdgeApi["api"]["state"][":key{[^]+}"]["$get" | "$put" | "$delete"]>>;
