import { z } from "@hono/zod-openapi";
import { PROPOSAL_KINDS, VOTES } from "../../../../../hub-core/base/wire/log.ts";
import { MAX_PROPOSAL_MS } from "../../../../../hub-core/protocols/consensus/limits.ts";
import { anyJson, choice, cursorSchema, idSchema, limitSchema } from "../../../filters/http/index.ts";
import { keySchema } from "../../keys/state/index.ts";

const REASON_LENGTH = 256;

export const groupStatusSchema = z
  .looseObject({
    role: z.string(),
    term: z.int(),
    leader: z.string().nullable(),
    voters: z.array(z.string()),
    learners: z.array(z.string()),
    threshold: z.number(),
    required_votes: z.int(),
    commit_index: z.int(),
    applied_index: z.int(),
    log_entries: z.int(),
    snapshot_index: z.int(),
    quiesced: z.boolean(),
  })
  .openapi("ConsensusGroup");

export const consensusStatusSchema = z
  .looseObject({ groups: z.record(z.string(), groupStatusSchema) })
  .openapi("ConsensusStatus");

export const createProposalSchema = z
  .strictObject({
    group: idSchema.optional().openapi({
      description:
        "`global` or a region id. Default: `global`, or the hub's region if the path addresses a hub outside the global group",
    }),
    kind: choice(PROPOSAL_KINDS).openapi({
      description: "A `write` commits once a quorum has stored it. A `ballot` needs yes votes",
    }),
    key: keySchema,
    value: anyJson,
    expect: z
      .strictObject({ version: z.int().min(0).openapi({ description: "0 requires that the key does not exist" }) })
      .optional()
      .openapi({ description: "Commit only if the key has this version" }),
    threshold: z.number().gt(0).max(1).optional().openapi({
      description: "Required share of the voters. A majority and the group's own threshold always apply too",
    }),
    timeout_ms: z.int().min(100).max(MAX_PROPOSAL_MS).optional(),
  })
  .refine(({ value }) => value !== undefined, { path: ["value"], message: "is missing: any JSON, also null" })
  .openapi("ProposalCreate");

export const proposalSchema = z
  .looseObject({
    proposal_id: z.string(),
    group: z.string(),
    proposer: z.string(),
    kind: z.enum(PROPOSAL_KINDS),
    key: z.string(),
    value: anyJson,
    expect: z
      .object({ version: z.int() })
      .optional()
      .openapi({ description: "The version that the key must have for a commit. Only reads return it" }),
    state: z.enum(["pending", "committed", "rejected", "expired"]),
    threshold: z.number(),
    required_votes: z.int(),
    votes: z.array(
      z.looseObject({
        hub_id: z.string(),
        vote: z.enum(VOTES),
        reason: z.string().nullish(),
        at: z.iso.datetime(),
      }),
    ),
    created_at: z.iso.datetime(),
    expires_at: z.iso.datetime(),
    decided_at: z.iso.datetime().nullish(),
    index: z.int().nullish(),
  })
  .openapi("Proposal");

export const proposalsQuerySchema = z.object({
  state: choice(["active", "decided"]).optional(),
  group: idSchema.optional().openapi({ description: "Only this group. The request is sent to one of its members" }),
  limit: limitSchema,
  cursor: cursorSchema,
});

export const proposalPageSchema = z
  .looseObject({ proposals: z.array(proposalSchema), next_cursor: z.string().nullable() })
  .openapi("ProposalPage");

export const voteSchema = z
  .strictObject({ vote: choice(VOTES), reason: z.string().min(1).max(REASON_LENGTH).optional() })
  .openapi("Vote");

export const votesQuerySchema = z.object({
  group: idSchema.optional().openapi({ description: "Only this group. The request is sent to one of its members" }),
});

export const voteStatisticsSchema = z
  .looseObject({
    voters: z.array(
      z.looseObject({
        hub_id: z.string(),
        group: z.string(),
        yes: z.int(),
        no: z.int(),
        missed: z.int(),
        median_latency_ms: z.number().nullable(),
        last_vote: z.looseObject({ proposal_id: z.string(), vote: z.enum(VOTES), at: z.iso.datetime() }).nullable(),
      }),
    ),
  })
  .openapi("VoteStatistics");
