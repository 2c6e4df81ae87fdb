/**
 * A sample of every record and message. The bytes up to protocol version 11 were written by release 0.2.0, and must never
 * change. Fields have different values, so that swapping two of them changes the bytes.
 */

import type { Added } from "../../hub-core/base/machine/feature-types.ts";
import type { RecordBody } from "../../hub-core/base/wire/catalog.ts";
import type { Message } from "../../hub-core/base/wire/messages.ts";
import type { Carried } from "../../hub-core/base/wire/record-kind.ts";

type Samples<T extends { readonly kind: string }> = {
  readonly [Each in T as Each["kind"]]: {
    readonly sample: Omit<Each, "kind">;
    /** The encoding in each protocol version that changed it. */
    readonly bytes: Readonly<Record<number, string>>;
  };
};

const decisions = {
  drain: { at: 1, isOn: true },
  instanceDrain: { registration: 2, at: 3, isOn: false },
  window: { at: 4, period: { startsAt: 5, endsAt: 6 } },
  others: [
    {
      namespace: "a",
      upTo: 7,
      kind: "removed" as const,
      incarnation: 0,
      hasLost: true,
      keptUntil: 8,
      drain: { at: 9, isOn: false },
      instanceDrain: { registration: 0, at: 0, isOn: false },
      window: { at: 10, period: null },
    },
  ],
};

const plans = {
  floor: 1,
  byHub: [{ hub: "b", at: 4, windows: [{ startsAt: 5, endsAt: 6, isAbsolute: false, at: 3, isEnded: true }] }],
};

export const RECORDS: Samples<Exclude<RecordBody, Carried> | Added<"record">> = {
  hub: {
    sample: {
      tier: "local",
      region: "a",
      coordinates: { latitude: 1.5, longitude: 2.5 },
      parent: "b",
      address: "c",
      incarnation: 3,
      clusters: 4,
      capacity: 5,
      load: 6.5,
      draining: true,
      softwareVersion: "d",
      startedAt: 7,
      cutOffSince: 8,
      replica: 9,
      logs: [{ group: "e", lineage: 10 }],
      protocol: 11,
      leads: [{ group: "f", parent: "g", above: "h", term: 12, since: 13 }],
      leaving: false,
      declaredStamp: 14,
      isLean: true,
      dataCentre: { code: "i", coordinates: { latitude: 15.5, longitude: 16.5 } },
      keepsVote: true,
    },
    bytes: {
      1: "01020161c08db701c096b1020101620163030405940a01016407",
      2: "01020161c08db701c096b1020101620163030405940a010164070108090101650a01016601670101680c0d",
      3: "01020161c08db701c096b1020101620163030405940a010164070108090101650a0b01016601670101680c0d",
      7: "01020161c08db701c096b1020101620163030405940a010164070108090101650a0b01016601670101680c0d00",
      8: "01020161c08db701c096b1020101620163030405940a010164070108090101650a0b01016601670101680c0d000e",
      12: "01020161c08db701c096b1020101620163030405940a010164070108090101650a0b01016601670101680c0d000e01",
      13: "01020161c08db701c096b1020101620163030405940a010164070108090101650a0b01016601670101680c0d000e01010169c08be40ec094de0f",
      15: "01020161c08db701c096b1020101620163030405940a010164070108090101650a0b01016601670101680c0d000e01010169c08be40ec094de0f01",
    },
  },
  cluster: {
    sample: {
      clusterId: "a",
      incarnation: 1,
      homeHub: "b",
      region: "c",
      coordinates: { latitude: 2.5, longitude: 3.5 },
      endpoints: [{ url: "d", weight: 4 }],
      services: [
        { name: "e", version: "f", tags: ["g"], weight: 5, capacity: 6, load: 7.5, healthy: true, demand: 8.5 },
      ],
      healthCheck: { url: "h", intervalMs: 9, timeoutMs: 10 },
      ttlMs: 11,
      namespace: "i",
      jurisdiction: "j",
      metadata: [1],
      state: "maintenance",
      reason: "k",
      stateSince: 12,
      rampUntil: 13,
      load: 14.5,
      inFlight: 15,
      checkRttMs: 16.5,
      maintenance: { startsAt: 17, endsAt: 18 },
      draining: false,
      directedAt: 19,
      updatedAt: 20,
      verified: false,
      registeredAt: 21,
      deregisterAfterMs: 22,
      downMs: 23,
      checkOptions: { method: "l", host: "m", headers: [{ name: "n", value: "[1]" }], status: [24], bodyContains: "o" },
      checkViews: [{ hubId: "p", region: "q", passes: true, detail: "r" }],
      declaredIn: 25,
      reportsReadiness: false,
      expiringToken: { fingerprint: 26, expiresAt: 27 },
      failingEndpoints: [{ index: 28, reason: "s", cause: "ejection", ejected: "1" }],
      decisions: { ...decisions, window: { ...decisions.window, plans } },
      heldSince: 29,
      cause: "heartbeat",
      checkFailure: "degraded",
      agent: "awaited",
      usedSince: 30,
      extension: {
        allowsLastResort: true,
        healthInWindow: { state: "critical", reason: "t", cause: "check", failure: "down" },
        unknown: "u",
      },
    },
    bytes: {
      1: "0201610101620163c096b102c09fab0301016404010165010166010167050106dc0b01010168090a010b016901016a01035b315d04016b0c010dd4160f01ca0201111214",
      2: "0201610101620163c096b102c09fab0301016404010165010166010167050106dc0b01010168090a010b016901016a01035b315d04016b0c010dd4160f01ca0201111200131400",
      4: "0201610101620163c096b102c09fab0301016404010165010166010167050106dc0b01a40d010168090a010b016901016a01035b315d04016b0c010dd4160f01ca0201111200131400",
      7: "0201610101620163c096b102c09fab0301016404010165010166010167050106dc0b01a40d010168090a010b016901016a01035b315d04016b0c010dd4160f01ca020111120013140015011617",
      8: "0201610101620163c096b102c09fab0301016404010165010166010167050106dc0b01a40d010168090a010b016901016a01035b315d04016b0c010dd4160f01ca02011112001314001501161701016c01016d01016e035b315d011801016f01010170017101017219",
      11: "0201610101620163c096b102c09fab0301016404010165010166010167050106dc0b01a40d010168090a010b016901016a01035b315d04016b0c010dd4160f01ca02011112001314001501161701016c01016d01016e035b315d011801016f010101700171010172190100011a1b011c0173",
      14: "0201610101620163c096b102c09fab0301016404010165010166010167050106dc0b01a40d010168090a010b016901016a01035b315d04016b0c010dd4160f01ca02011112001314001501161701016c01016d01016e035b315d011801016f010101700171010172190100011a1b011c0173060131010101010203000401050601016107010809000a001d0100010102",
      15: "0201610101620163c096b102c09fab0301016404010165010166010167050106dc0b01a40d010168090a010b016901016a01035b315d04016b0c010dd4160f01ca02011112001314001501161701016c01016d01016e035b315d011801016f010101700171010172190100011a1b011c0173060131010101010203000401050601016107010809000a001d01000101021e",
      16: "0201610101620163c096b102c09fab0301016404010165010166010167050106dc0b01a40d010168090a010b016901016a01035b315d04016b0c010dd4160f01ca02011112001314001501161701016c01016d01016e035b315d011801016f010101700171010172190100011a1b011c0173060131010301010203000401050601016107010809000a00000000000001010162040105060003011d01000101021e0a01010101740101010075",
    },
  },
  tombstone: {
    sample: {
      clusterId: "a",
      incarnation: 1,
      deletedAt: 2,
      offer: "b",
      removal: { namespace: "c", registration: 3, at: 4, keptUntil: 5, decisions },
      usedSince: 6,
    },
    bytes: {
      1: "0301610102",
      11: "03016101020162",
      14: "030161010201620101630304050101010203000401050601016107010809000a00",
      15: "030161010201620101630304050101010203000401050601016107010809000a0006",
    },
  },
  decision: {
    sample: { clusterId: "a", incarnation: 0, namespace: "b", registration: 8, decisions },
    bytes: { 1: "09", 2: "0900", 14: "290161000162080101010203000401050601016107010809000a00" },
  },
  "hub-state": {
    sample: { hubId: "a", incarnation: 1, state: "left", since: 2, isRemoved: true },
    bytes: { 1: "040161010402", 15: "04016101040201" },
  },
  links: {
    sample: { links: [{ peer: "a", rttMs: 1.5, loss: 2.5, utilisation: 3.5 }], updatedAt: 4, areBounds: true },
    bytes: { 1: "050101611ef40304", 2: "050101611ef403bc0504", 13: "050101611ef403bc050401" },
  },
  latency: {
    sample: {
      from: "a",
      coordinates: { latitude: 1.5, longitude: 2.5 },
      to: "b",
      rttMs: 3.5,
      observedAt: 4,
      callers: 0,
    },
    bytes: { 1: "06016101c08db701c096b10201624604", 13: "06016101c08db701c096b1020162460400" },
  },
  summary: {
    sample: {
      region: "a",
      hubs: 1,
      clusters: 2,
      healthy: 3,
      services: [{ name: "b", clusters: 4, healthy: 5, capacity: 6, load: 7.5 }],
      updatedAt: 8,
      catalog: { clusters: 9, services: 10, spilling: [11] },
    },
    bytes: { 1: "070161010203010162040506dc0b08", 12: "070161010203010162040506dc0b0801090a010b" },
  },
  test: { sample: { messageId: "a", payload: [1], startedAt: 1 }, bytes: { 1: "080161035b315d01" } },
  withdrawn: { sample: { incarnation: 1 }, bytes: { 1: "09", 2: "0901" } },
  state: {
    sample: {
      contribution: {
        actors: ["a"],
        vector: [1],
        cloud: [{ actor: 0, stamp: 2 }],
        entries: [{ actor: 0, stamp: 3, slot: "field-set", field: "b", value: "[1]" }],
        tallies: [{ actor: 0, field: "c", added: 4, taken: 5, addedGone: 6, takenGone: 7 }],
      },
      saidIn: 8,
    },
    bytes: { 1: "09", 2: "0a010101610101010002010003040162035b315d010001630405060708" },
  },
  "state-graves": {
    sample: { graves: [1], census: 2, echoed: [3], lastContact: { failed: 4, left: 5 } },
    bytes: { 1: "09", 2: "0b010102", 12: "0b0101020103", 15: "0b01010201030405" },
  },
  audit: {
    sample: {
      number: 1,
      action: "a",
      target: "b",
      subject: "c",
      role: "agent",
      tokenId: "d",
      requestId: "e",
      at: 2,
      until: 3,
      count: 4,
      unsettled: 5,
    },
    bytes: {
      1: "09",
      2: "0900",
      3: "0c0101610162016300010164016502030405",
      11: "0c010161016201630103010164016502030405",
    },
  },
  compaction: { sample: { from: 1, upTo: 2, at: 3 }, bytes: { 1: "09", 2: "0900", 7: "0d010203" } },
  regions: { sample: { regions: ["a"] }, bytes: { 1: "09", 2: "0900", 11: "28010161" } },
  occupancy: {
    sample: {
      shares: [{ namespace: "a", clusters: 1, adopted: 6, expired: 2, bytes: 3, removals: 4 }],
      heldFor: [{ homeHub: "b", bytes: 5 }],
      lacksRecords: true,
    },
    bytes: { 1: "09", 2: "0900", 15: "2a01016101060203040101620501" },
  },
  incident: {
    sample: {
      slot: 1,
      incidentId: "a",
      report: {
        revision: 2,
        beganAt: 3,
        endedAt: 4,
        faults: [
          {
            kind: "disk",
            name: "b",
            namespace: "c",
            region: "d",
            clusterId: "e",
            services: ["f"],
            since: 5,
            end: { at: 6, outcome: "merged" },
            seen: [{ hubId: "g", region: "h", detail: "i" }],
            hasVanished: true,
          },
        ],
        unlisted: 7,
        services: [{ namespace: "j", name: "k", remaining: ["l"] }],
        changes: [{ at: 8, action: "m", target: "n", summary: "o", by: "p", namespace: "q" }],
        kept: {
          at: 9,
          hubId: "r",
          protocol: 10,
          sections: ["s"],
          decisions: [{ decisionId: "t", namespace: "u", service: "v", question: "w", chosen: "x" }],
        },
        onOwnServers: true,
      },
      tally: [{ namespace: "y", clusterId: "z", requests: 11, failed: 12, failovers: 13 }],
    },
    bytes: {
      1: "09",
      2: "0900",
      9: "0e01016101020301040102016201016301016401016501016605010601010167016801690701016a016b01016c0108016d016e016f0170010171010901720a01017301017401750176017701017801017901017a0b0c0d",
      11: "0e01016101020301040109016201016301016401016501016605010605010167016801690701016a016b01016c0108016d016e016f0170010171010901720a0101730101740175017601770101780101017901017a0b0c0d",
      17: "0e0101610102030104010901620101630101640101650101660501060501016701680169010701016a016b01016c0108016d016e016f0170010171010901720a0101730101740175017601770101780101017901017a0b0c0d",
    },
  },
  alarms: {
    sample: {
      errors: [{ namespace: "a", service: "b", clusterId: "c", since: 1, requests: 2, failed: 3 }],
      quorums: [{ group: "d", term: 4, have: 5, need: 6, missing: ["e"] }],
      answering: [{ namespace: "f", service: "g", isServed: true }],
      outside: [
        {
          url: "h",
          hasServed: false,
          addresses: [{ address: "i", state: "other", detail: "j", since: 7, hasServed: true, expiresAt: 8 }],
        },
      ],
      machine: [{ kind: "certificate", since: 9, detail: "k" }],
    },
    bytes: {
      1: "09",
      2: "0900",
      9: "0f0101610162010163010203010164040506010165",
      11: "0f01016101620101630102030101640405060101650101660167010101680001016902016a07010108010109016b",
    },
  },
  notification: {
    sample: {
      slot: 1,
      notification: {
        id: "a",
        eventId: "b",
        namespace: "c",
        receiver: "d",
        stamp: 2,
        phase: "test",
        subject: "e",
        severity: "warning",
        summary: "f",
        impact: "g",
        path: "h",
        at: 3,
        flaps: 4,
        state: "skipped",
        revision: 5,
        updatedAt: 6,
        waitMs: 7,
        attempts: 8,
        unanswered: 9,
        detail: "i",
      },
    },
    bytes: { 1: "09", 2: "0900", 9: "1401016101620163016402040165010166016701680301040305060708090169" },
  },
  canary: {
    sample: {
      slot: 1,
      run: {
        namespace: "a",
        service: "b",
        number: 2,
        id: "c",
        version: "d",
        barred: ["e"],
        steps: [3.5],
        everyMs: 4,
        minRequests: 5,
        slowMs: 6,
        startedAt: 7,
        state: "cleared",
        step: 8,
        changedAt: 9,
        cause: "operator",
        result: { old: { requests: 10, failed: 11, slow: 12 }, "new": { requests: 13, failed: 14, slow: 15 } },
        replaced: ["f"],
      },
      report: {
        since: 16,
        isComplete: true,
        hasTraffic: false,
        hasServedWrite: false,
        compared: { old: { requests: 17, failed: 18, slow: 19 }, "new": { requests: 20, failed: 21, slow: 22 } },
        errors: [23.5],
        latency: [24.5],
      },
    },
    bytes: {
      1: "09",
      2: "0900",
      10: "1501016101620201630164010165010000000000000c4004050106070308090102010a0b0c0d0e0f01100100111213141516010000000000803740010000000000803840",
      11: "1501016101620201630164010165010000000000000c4004050106070308090102010a0b0c0d0e0f01016601100100111213141516010000000000803740010000000000803840",
      18: "1501016101620201630164010165010000000000000c4004050106070308090102010a0b0c0d0e0f0101660110010011121314151601000000000080374001000000000080384000",
    },
  },
  usage: { sample: { usages: [{ key: 1, inFlight: 2.5 }] }, bytes: { 1: "09", 2: "0900", 10: "180101f403" } },
  absence: {
    sample: { from: 1, until: 2, isPlanned: true, isSettled: false },
    bytes: { 1: "09", 2: "0900", 16: "2c01020100" },
  },
  visits: {
    sample: { visits: [{ namespace: "a", service: "b", at: 1, isOfCallers: true }] },
    bytes: { 1: "09", 2: "0900", 17: "2d01016101620101" },
  },
  filters: {
    sample: {
      filters: [
        { namespace: "a", service: "b", filter: [{ name: "c", values: ["d"] }], visitors: [1], at: 2, failedAt: 3 },
      ],
    },
    bytes: { 1: "09", 2: "0900", 18: "2e010161016201016301016401010203" },
  },
  standings: {
    sample: { standings: [{ key: 1, revision: 2, spare: 3, isOverloadable: true }] },
    bytes: { 1: "09", 2: "0900", 10: "190101020301" },
  },
  verdicts: {
    sample: {
      verdicts: [
        {
          namespace: "a",
          service: "b",
          cluster: "c",
          endpoint: 1,
          state: "well",
          since: 2,
          changedAt: 3,
          ejections: 4,
          kinds: [5],
          detail: "d",
        },
      ],
    },
    bytes: { 1: "09", 2: "0900", 11: "1d01016101620163010302030401050164" },
  },
  dns: {
    sample: {
      slot: 1,
      report: {
        namespace: "a",
        host: "b",
        findings: [{ probe: 2, state: "recovering", hasPassed: true, flaps: 3, detail: "c" }],
        targets: [{ server: "d", value: "[1]", drain: "e" }],
        fault: "f",
        published: {
          revision: 4,
          values: ["g"],
          ttlMs: 5,
          isForeign: false,
          cached: [{ value: 6, since: 7, ttlMs: 8 }],
          changes: [{ at: 9, hubId: "h", values: ["i"], reason: "j" }],
        },
        pause: { revision: 10, isOn: true },
        providerAlert: { revision: 11, isOn: false },
        entranceAlert: { revision: 12, isOn: true },
      },
    },
    bytes: {
      1: "09",
      2: "0900",
      11: "1e01010161016201020201030163010164035b315d010165010166010401016705000106070801090168010169016a0a010b000c01",
    },
  },
  entrance: {
    sample: { addresses: ["a"], ready: [1], leaving: true },
    bytes: { 1: "09", 2: "0900", 11: "1f010161010101" },
  },
};

export const MESSAGES: Samples<Message> = {
  hello: {
    sample: {
      oldestVersion: 1,
      newestVersion: 2,
      hub: {
        hubId: "a",
        tier: "local",
        region: "b",
        coordinates: { latitude: 3.5, longitude: 4.5 },
        parent: "c",
        address: "d",
      },
      incarnation: 5,
      instance: 6,
    },
    bytes: { 17: "0101020161020162c09fab03c0a8a50401016301640506" },
  },
  goodbye: { sample: { reason: "protocol" }, bytes: { 17: "0206" } },
  ping: {
    sample: {
      seq: 1,
      coordinate: { position: [2.5, 3.5, 4.5, 5.5, 6.5, 7.5, 8.5, 9.5], height: 10.5, adjustment: 11.5, error: 12.5 },
      updates: [{ kind: "left", hubId: "a", incarnation: 13 }],
    },
    bytes: { 17: "0a010132465a6e82019601aa01be01d201e601c413010401610d" },
  },
  ack: {
    sample: {
      seq: 1,
      coordinate: { position: [2.5, 3.5, 4.5, 5.5, 6.5, 7.5, 8.5, 9.5], height: 10.5, adjustment: 11.5, error: 12.5 },
      updates: [{ kind: "left", hubId: "a", incarnation: 13 }],
    },
    bytes: { 17: "0b010132465a6e82019601aa01be01d201e601c413010401610d" },
  },
  "ping-request": { sample: { seq: 1, target: "a" }, bytes: { 17: "0c010161" } },
  relayed: { sample: { seq: 1, heard: true }, bytes: { 17: "0d0101" } },
  news: {
    sample: {
      updates: [
        {
          kind: "alive",
          hub: {
            hubId: "a",
            tier: "local",
            region: "b",
            coordinates: { latitude: 1.5, longitude: 2.5 },
            parent: "c",
            address: "d",
          },
          incarnation: 3,
          instance: 4,
          joining: true,
          coordinate: {
            position: [5.5, 6.5, 7.5, 8.5, 9.5, 10.5, 11.5, 12.5],
            height: 13.5,
            adjustment: 14.5,
            error: 15.5,
          },
          standsIn: { group: "e", parent: "f", above: "g", term: 16, since: 17 },
        },
        { kind: "suspect", hubId: "h", incarnation: 18, from: "i", evidence: "closed", silentMs: 19 },
        { kind: "failed", hubId: "j", incarnation: 20 },
        { kind: "left", hubId: "k", incarnation: 21 },
        { kind: "refused", hubId: "l", incarnation: 22, limit: 23 },
      ],
    },
    bytes: {
      17: "0e05010161020162c08db701c096b1020101630164030401016e82019601aa01be01d201e601fa018e02a2029c1801016501660101671011020168120169011303016a1404016b1505016c1617",
    },
  },
  "view-digest": { sample: { digest: [67305985, 134678021], answer: true }, bytes: { 17: "0f010203040506070801" } },
  view: {
    sample: { members: [{ kind: "left", hubId: "a", incarnation: 1 }], last: true },
    bytes: { 17: "10010401610101" },
  },
  "join-refused": { sample: { code: "capacity_exhausted", limit: 1 }, bytes: { 17: "110001" } },
  "gossip-push": {
    sample: {
      number: 1,
      ack: { upTo: 2, mask: 3 },
      rumors: [
        {
          rumor: {
            origin: "a",
            seq: 4,
            key: "b",
            priority: "bulk",
            expiresAt: 5,
            body: {
              kind: "tombstone",
              clusterId: "c",
              incarnation: 6,
              deletedAt: 7,
              offer: "d",
              removal: null,
              usedSince: 0,
            },
          },
          hops: 8,
          gap: 9,
          isOutline: true,
        },
      ],
    },
    bytes: { 17: "1e010203010161040162020105030163060701640000080901" },
  },
  "gossip-have": {
    sample: { number: 1, ack: { upTo: 2, mask: 3 }, origins: [{ origin: "a", seqs: [4] }] },
    bytes: { 17: "1f0102030101610104" },
  },
  "gossip-graft": { sample: { ids: [{ origin: "a", seq: 1 }] }, bytes: { 17: "2001016101" } },
  "gossip-prune": { sample: { origins: ["a"] }, bytes: { 17: "21010161" } },
  "gossip-ack": { sample: { ack: { upTo: 1, mask: 2 } }, bytes: { 17: "220102" } },
  "gossip-sent": { sample: { number: 1 }, bytes: { 17: "2301" } },
  "gossip-digest": { sample: { first: 1, second: 2, isLean: true }, bytes: { 17: "24010201" } },
  "gossip-vector": {
    sample: { after: "a", through: "b", entries: [{ origin: "c", upTo: 1 }] },
    bytes: { 17: "2501016101016201016301" },
  },
  "gossip-vector-next": { sample: { after: "a" }, bytes: { 17: "260161" } },
  "gossip-advance": { sample: { entries: [{ origin: "a", upTo: 1 }] }, bytes: { 17: "2701016101" } },
  "gossip-want": { sample: { entries: [{ origin: "a", upTo: 1 }] }, bytes: { 17: "2801016101" } },
  "gossip-range": {
    sample: {
      number: 1,
      ack: { upTo: 2, mask: 3 },
      origin: "a",
      after: 4,
      upTo: 5,
      rumors: [
        {
          rumor: {
            origin: "b",
            seq: 6,
            key: "c",
            priority: "bulk",
            expiresAt: 7,
            body: {
              kind: "tombstone",
              clusterId: "d",
              incarnation: 8,
              deletedAt: 9,
              offer: "e",
              removal: null,
              usedSince: 0,
            },
          },
          hops: 10,
        },
      ],
      isOutline: true,
    },
    bytes: { 17: "29010203016104050101620601630201070301640809016500000a01" },
  },
  "test-receipts": {
    sample: { number: 1, receipts: [{ messageId: "a", origin: "b", hubId: "c", afterMs: 2, hops: 3, handOvers: 4 }] },
    bytes: { 17: "2d0101016101620163020304" },
  },
  "test-receipts-ack": { sample: { number: 1 }, bytes: { 17: "2e01" } },
  assign: {
    sample: {
      assignment: 1,
      from: "a",
      to: "b",
      hops: 2,
      purpose: "hand-back",
      clusters: [
        { kind: "tombstone", clusterId: "c", incarnation: 3, deletedAt: 4, offer: "d", removal: null, usedSince: 0 },
      ],
    },
    bytes: { 17: "320101610162020101030163030401640000" },
  },
  assigned: {
    sample: { assignment: 1, from: "a", to: "b", hops: 2, taken: ["c"], refused: ["d"] },
    bytes: { 17: "33010161016202010163010164" },
  },
  "message-part": {
    sample: { id: 1, index: 2, count: 3, bytes: Uint8Array.of(4, 255) },
    bytes: { 17: "040102030204ff" },
  },
  "stand-in": {
    sample: { leadership: { group: "a", parent: "b", above: "c", term: 1, since: 2 } },
    bytes: { 17: "03016101620101630102" },
  },
  "raft-vote": {
    sample: { group: "a", lineage: 1, from: 2, to: 3, term: 4, pre: true, transfer: false, lastIndex: 5, lastTerm: 6 },
    bytes: { 17: "4601610102030401000506" },
  },
  "raft-voted": {
    sample: { group: "a", lineage: 1, from: 2, to: 3, term: 4, pre: true, granted: false },
    bytes: { 17: "470161010203040100" },
  },
  "raft-append": {
    sample: {
      group: "a",
      lineage: 1,
      from: 2,
      to: 3,
      term: 4,
      prevIndex: 5,
      prevTerm: 6,
      commit: 7,
      round: 8,
      entries: [Uint8Array.of(9, 255)],
      proposers: ["b"],
      quiesce: true,
    },
    bytes: { 17: "4801610102030405060708010209ff01016201" },
  },
  "raft-appended": {
    sample: { group: "a", lineage: 1, from: 2, to: 3, term: 4, match: 5, round: 6 },
    bytes: { 17: "490161010203040506" },
  },
  "raft-append-refused": {
    sample: { group: "a", lineage: 1, from: 2, to: 3, term: 4, prevIndex: 5, index: 6, conflictTerm: 7, round: 8 },
    bytes: { 17: "4a01610102030405060708" },
  },
  "raft-snapshot": {
    sample: {
      group: "a",
      lineage: 1,
      from: 2,
      to: 3,
      term: 4,
      index: 5,
      snapshotTerm: 6,
      size: 7,
      offset: 8,
      part: Uint8Array.of(9, 255),
      round: 10,
    },
    bytes: { 17: "4b016101020304050607080209ff0a" },
  },
  "raft-snapshot-ack": {
    sample: { group: "a", lineage: 1, from: 2, to: 3, term: 4, index: 5, offset: 6 },
    bytes: { 17: "4c0161010203040506" },
  },
  "raft-timeout-now": { sample: { group: "a", lineage: 1, from: 2, to: 3, term: 4 }, bytes: { 17: "4d016101020304" } },
  "raft-read": {
    sample: { group: "a", lineage: 1, from: 2, to: 3, term: 4, ids: [5] },
    bytes: { 17: "4e0161010203040105" },
  },
  "raft-read-index": {
    sample: { group: "a", lineage: 1, from: 2, to: 3, term: 4, ids: [5], index: 6, have: 7, need: 8 },
    bytes: { 17: "4f016101020304010501060708" },
  },
  "raft-forward": {
    sample: {
      group: "a",
      lineage: 1,
      from: 2,
      to: 3,
      term: 4,
      commands: [
        {
          session: { hubId: "b", replica: 5, incarnation: 6, seq: 7, floor: 8 },
          idempotency: { key: "c", request: "d" },
          operation: {
            kind: "put",
            key: "h",
            value: "[1]",
            expect: { version: 11 },
            fence: { key: "i", token: 12 },
            lease: "j",
          },
        },
        {
          session: { hubId: "k", replica: 13, incarnation: 14, seq: 15, floor: 16 },
          idempotency: { key: "l", request: "m" },
          operation: { kind: "delete", key: "q", expect: { version: 19 }, fence: { key: "r", token: 20 } },
        },
        {
          session: { hubId: "s", replica: 21, incarnation: 22, seq: 23, floor: 24 },
          idempotency: { key: "t", request: "u" },
          operation: { kind: "lease-grant", lease: "y", ttlMs: 27 },
        },
        {
          session: { hubId: "z", replica: 28, incarnation: 29, seq: 30, floor: 31 },
          idempotency: { key: "a", request: "b" },
          operation: { kind: "lease-renew", lease: "f" },
        },
        {
          session: { hubId: "g", replica: 34, incarnation: 35, seq: 36, floor: 37 },
          idempotency: { key: "h", request: "i" },
          operation: { kind: "lease-revoke", lease: "m" },
        },
        {
          session: { hubId: "n", replica: 40, incarnation: 41, seq: 42, floor: 43 },
          idempotency: { key: "o", request: "p" },
          operation: { kind: "advance", revision: 46 },
        },
        {
          session: { hubId: "t", replica: 47, incarnation: 48, seq: 49, floor: 50 },
          idempotency: { key: "u", request: "v" },
          operation: {
            kind: "transaction",
            conditions: [
              { kind: "version", key: "z", version: 53 },
              { kind: "fence", key: "a", token: 54 },
              { kind: "unchanged", prefix: "b", since: 55 },
              { kind: "unlocked", key: "c" },
              { kind: "own-room" },
            ],
            writes: [
              { kind: "put", key: "d", value: "[1]", lease: "e", newHolder: true },
              { kind: "delete", key: "f" },
              { kind: "delete-prefix", prefix: "g" },
            ],
          },
        },
        {
          session: { hubId: "h", replica: 56, incarnation: 57, seq: 58, floor: 59 },
          idempotency: { key: "i", request: "j" },
          operation: { kind: "resize", maxBytes: 62 },
        },
        {
          session: { hubId: "n", replica: 63, incarnation: 64, seq: 65, floor: 66 },
          idempotency: { key: "o", request: "p" },
          operation: { kind: "lapse" },
        },
        {
          session: { hubId: "t", replica: 69, incarnation: 70, seq: 71, floor: 72 },
          idempotency: { key: "u", request: "v" },
          operation: {
            kind: "propose",
            proposalId: "z",
            kindOfProposal: "ballot",
            key: "a",
            value: "[1]",
            expect: { version: 75 },
            threshold: 76,
            timeoutMs: 77,
            maxPending: 78,
          },
        },
        {
          session: { hubId: "b", replica: 79, incarnation: 80, seq: 81, floor: 82 },
          idempotency: { key: "c", request: "d" },
          operation: { kind: "vote", proposalId: "h", voter: "i", vote: "no", reason: "j", byOperator: false },
        },
        {
          session: { hubId: "k", replica: 85, incarnation: 86, seq: 87, floor: 88 },
          idempotency: { key: "l", request: "m" },
          operation: { kind: "withdraw", proposalId: "q" },
        },
      ],
    },
    bytes: {
      17: "500161010203040c0162050607080101630164010168035b315d010b0101690c01016a016b0d0e0f1001016c016d02017101130101721401731516171801017401750301791b017a1c1d1e1f0101610162040166016722232425010168016905016d016e28292a2b01016f0170072e01742f3031320101750176080501017a3502016136030162370401630503010164035b315d01016501020166030167016838393a3b010169016a093e016e3f40414201016f01700601744546474801017501760a017a010161035b315d014b4c4d4e01624f50515201016301640b016801690101016a00016b5556575801016c016d0c0171",
    },
  },
  "raft-forward-refused": {
    sample: {
      group: "a",
      lineage: 1,
      from: 2,
      to: 3,
      term: 4,
      sessions: [{ incarnation: 5, seq: 6 }],
      reason: "busy",
      have: 7,
      need: 8,
    },
    bytes: { 17: "51016101020304010506020708" },
  },
  "group-relay": {
    sample: { group: "a", from: "b", to: "c", hops: 1, message: Uint8Array.of(2, 255) },
    bytes: { 17: "5a016101620163010202ff" },
  },
  "raft-traced": {
    sample: { group: "a", lineage: 1, from: 2, to: 3, term: 4, traces: ["b"] },
    bytes: { 17: "52016101020304010162" },
  },
  "gossip-loads": {
    sample: {
      number: 1,
      ack: { upTo: 2, mask: 3 },
      updates: [
        {
          update: {
            origin: "a",
            seq: 4,
            clusterId: "b",
            measured: { load: 5.5, inFlight: 6, checkRttMs: 7.5, updatedAt: 8 },
            services: [{ load: 9.5, demand: 10.5 }],
            checksum: 11,
          },
          hops: 12,
          gap: 13,
        },
      ],
    },
    bytes: { 17: "2a010203010161040162cc08060196010801ec0eb4100b0c0d" },
  },
  "opinion-request": {
    sample: {
      from: "a",
      to: "b",
      hops: 1,
      clusterId: "c",
      request: 2,
      url: "d",
      timeoutMs: 3,
      options: { method: "e", host: "f", headers: [{ name: "g", value: "[1]" }], status: [4], bodyContains: "h" },
    },
    bytes: { 17: "340161016201016302016403010165010166010167035b315d0104010168" },
  },
  opinion: {
    sample: { from: "a", to: "b", hops: 1, clusterId: "c", request: 2, passes: true, detail: "d" },
    bytes: { 17: "350161016201016302010164" },
  },
  "claims-wanted": {
    sample: { lookup: 1, clusterId: "b", withServices: true },
    bytes: { 17: "3601016201" },
  },
  claims: {
    sample: { lookup: 1, claims: [{ origin: "b", key: "c", body: { kind: "withdrawn", incarnation: 2 } }] },
    bytes: { 17: "37010101016201630902" },
  },
};
