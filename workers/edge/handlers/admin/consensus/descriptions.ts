/** OpenAPI route definitions for proposals and votes. */
import { createRoute, z } from "@hono/zod-openapi";
import type { AnswerTo } from "../../../../../hub-core/hub/index.ts";
import { requires } from "../../../filters/auth/index.ts";
import { body, idempotencyHeader, idSchema, jsonOf, problems } from "../../../filters/http/index.ts";
import {
  consensusStatusSchema,
  createProposalSchema,
  proposalPageSchema,
  proposalSchema,
  proposalsQuerySchema,
  voteSchema,
  voteStatisticsSchema,
  votesQuerySchema,
} from "./schemas.ts";

const params = z.object({ id: idSchema });
const read = { tags: ["Consensus"], middleware: requires("viewer") };
const write = { tags: ["Consensus"], middleware: requires("operator", "namespace") };

export const getConsensusStatus = createRoute({
  ...read,
  // Consul's clients ask their agent for the leader.
  middleware: requires("viewer", "agent"),
  operationId: "getConsensusStatus",
  method: "get",
  path: "/api/consensus/status",
  summary: "Get the leader, voters and log position of a hub's groups",
  request: { query: votesQuerySchema },
  responses: { 200: jsonOf<AnswerTo<"consensus-status">>()(consensusStatusSchema, "By group"), ...problems },
});

export const postProposal = createRoute({
  ...write,
  operationId: "createProposal",
  method: "post",
  path: "/api/consensus/proposals",
  summary: "Propose a value for a key, as a direct write or as a ballot",
  request: { headers: idempotencyHeader, body: body(createProposalSchema) },
  responses: {
    201: jsonOf<AnswerTo<"proposal-get">>()(proposalSchema, "Decided"),
    202: jsonOf<AnswerTo<"proposal-get">>()(proposalSchema, "Pending"),
    ...problems,
  },
});

export const listProposals = createRoute({
  ...read,
  operationId: "listProposals",
  method: "get",
  path: "/api/consensus/proposals",
  summary: "List proposals, newest first",
  request: { query: proposalsQuerySchema },
  responses: { 200: jsonOf<AnswerTo<"proposal-list">>()(proposalPageSchema, "One page"), ...problems },
});

export const getProposal = createRoute({
  ...read,
  operationId: "getProposal",
  method: "get",
  path: "/api/consensus/proposals/{id}",
  summary: "Get a proposal of any group",
  request: { params },
  responses: { 200: jsonOf<AnswerTo<"proposal-get">>()(proposalSchema, "The proposal"), ...problems },
});

export const deleteProposal = createRoute({
  ...write,
  operationId: "withdrawProposal",
  method: "delete",
  path: "/api/consensus/proposals/{id}",
  summary: "Withdraw a pending proposal. Keys under mpreg/ require the admin role",
  request: { params, headers: idempotencyHeader },
  responses: {
    200: jsonOf<AnswerTo<"proposal-get">>()(proposalSchema, "The proposal, now rejected with the reason `withdrawn`"),
    ...problems,
  },
});

export const postVote = createRoute({
  ...write,
  operationId: "castVote",
  method: "post",
  path: "/api/consensus/proposals/{id}/votes",
  summary: "Vote on behalf of the addressed hub, or of the nearest voter",
  request: { params, headers: idempotencyHeader, body: body(voteSchema) },
  responses: { 200: jsonOf<AnswerTo<"proposal-get">>()(proposalSchema, "Counted"), ...problems },
});

export const getVoteStatistics = createRoute({
  ...read,
  operationId: "getVoteStats",
  method: "get",
  path: "/api/consensus/votes",
  summary: "Get voting statistics per hub",
  request: { query: votesQuerySchema },
  responses: { 200: jsonOf<AnswerTo<"vote-statistics">>()(voteStatisticsSchema, "By voter"), ...problems },
});
