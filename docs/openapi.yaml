# Protocol version 1 as OpenAPI. The meaning is in docs/reference/http-api.md.
openapi: 3.0.3
info:
  title: Holdfast
  version: '1'
  description: What docs/reference/http-api.md explains, for machines. tests/rpc/test_openapi.py holds it against a running daemon.
  license: {name: Apache-2.0}
paths:
  /v1/clusters/{ns}/{cluster}/sessions:
    post:
      summary: Open a session; registers the cluster
      parameters:
      - name: ns
        in: path
        required: true
        schema: {type: string}
      - name: cluster
        in: path
        required: true
        schema: {type: string}
      responses:
        '200':
          description: done, and durable where it writes
          content:
            application/json:
              schema:
                type: object
                required: [remaining_ms, revision, session, ttl_ms]
                properties:
                  session: {type: string}
                  ttl_ms: {type: integer}
                  remaining_ms: {type: integer}
                  revision: {type: integer}
                  quarantine:
                    type: object
                    description: what a former owner of the cluster left, set aside by this call
                    required: [graphs, id, jobs, owner, owner_name]
                    properties:
                      id: {type: string}
                      owner: {type: string}
                      owner_name: {type: string}
                      graphs: {type: integer}
                      jobs: {type: integer}
                    additionalProperties: true
                additionalProperties: true
        default:
          description: not done; the status says what to do
          content:
            application/json:
              schema: {$ref: '#/components/schemas/Error'}
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              required: [holder, session, ttl_ms]
              properties:
                session: {type: string}
                holder: {type: string}
                ttl_ms: {type: integer}
                flink_version: {type: string}
                storage_dir: {type: string}
                checkpoint_dir: {type: string}
                owner: {type: string}
                owner_name: {type: string}
              additionalProperties: true
  /v1/clusters/{ns}/{cluster}/sessions/{sid}/renew:
    post:
      summary: Renew a session
      parameters:
      - name: ns
        in: path
        required: true
        schema: {type: string}
      - name: cluster
        in: path
        required: true
        schema: {type: string}
      - name: sid
        in: path
        required: true
        schema: {type: string}
      - name: report
        in: query
        description: increases with each renewal; a report that arrives after a later one is ignored
        schema: {type: integer}
      - name: peer
        in: query
        description: the session of the latest peer event
        schema: {type: string}
      - name: probe
        in: query
        description: the result of the latest probe of that peer
        schema: {type: string, enum: [none, replied, accepted, closed, refused, unreachable]}
      - name: lost_node_ms
        in: query
        description: the leader steps down when it reaches neither the daemon nor that peer for this long
        schema: {type: integer}
      responses:
        '200':
          description: done, and durable where it writes
          content:
            application/json:
              schema:
                type: object
                required: [remaining_ms]
                properties:
                  remaining_ms: {type: integer}
                additionalProperties: true
        default:
          description: not done; the status says what to do
          content:
            application/json:
              schema: {$ref: '#/components/schemas/Error'}
  /v1/clusters/{ns}/{cluster}/sessions/{sid}/events:
    get:
      summary: Event stream of a session
      parameters:
      - name: ns
        in: path
        required: true
        schema: {type: string}
      - name: cluster
        in: path
        required: true
        schema: {type: string}
      - name: sid
        in: path
        required: true
        schema: {type: string}
      - name: rpc
        in: query
        description: host:port of the JobManager's RPC service, for failure detection
        schema: {type: string}
      - name: rpc_tls
        in: query
        description: whether that service uses TLS
        schema: {type: boolean}
      responses:
        '200':
          description: done, and durable where it writes
          content:
            application/x-ndjson:
              schema:
                type: object
                required: [event]
                properties:
                  event: {type: string}
                additionalProperties: true
        default:
          description: not done; the status says what to do
          content:
            application/json:
              schema: {$ref: '#/components/schemas/Error'}
  /v1/clusters/{ns}/{cluster}/sessions/{sid}:
    delete:
      summary: End a session
      parameters:
      - name: ns
        in: path
        required: true
        schema: {type: string}
      - name: cluster
        in: path
        required: true
        schema: {type: string}
      - name: sid
        in: path
        required: true
        schema: {type: string}
      responses:
        '200':
          description: done, and durable where it writes
          content:
            application/json:
              schema:
                type: object
                required: [ended]
                properties:
                  ended: {type: boolean}
                additionalProperties: true
        default:
          description: not done; the status says what to do
          content:
            application/json:
              schema: {$ref: '#/components/schemas/Error'}
  /v1/clusters/{ns}/{cluster}/leader:
    get:
      summary: The leader map
      parameters:
      - name: ns
        in: path
        required: true
        schema: {type: string}
      - name: cluster
        in: path
        required: true
        schema: {type: string}
      responses:
        '200':
          description: done, and durable where it writes
          content:
            application/json:
              schema:
                type: object
                required: [components, event, revision]
                properties:
                  event: {type: string}
                  revision: {type: integer}
                  holder: {type: string, nullable: true}
                  leader_session: {type: string, nullable: true}
                  components:
                    type: object
                    additionalProperties:
                      type: object
                      required: [address, leader_session]
                      properties:
                        leader_session: {type: string}
                        address: {type: string}
                      additionalProperties: true
                additionalProperties: true
        default:
          description: not done; the status says what to do
          content:
            application/json:
              schema: {$ref: '#/components/schemas/Error'}
  /v1/clusters/{ns}/{cluster}/leader/watch:
    get:
      summary: Stream of leader maps
      parameters:
      - name: ns
        in: path
        required: true
        schema: {type: string}
      - name: cluster
        in: path
        required: true
        schema: {type: string}
      responses:
        '200':
          description: done, and durable where it writes
          content:
            application/x-ndjson:
              schema:
                type: object
                required: [components, event, revision]
                properties:
                  event: {type: string}
                  revision: {type: integer}
                  holder: {type: string, nullable: true}
                  leader_session: {type: string, nullable: true}
                  components:
                    type: object
                    additionalProperties:
                      type: object
                      required: [address, leader_session]
                      properties:
                        leader_session: {type: string}
                        address: {type: string}
                      additionalProperties: true
                additionalProperties: true
        default:
          description: not done; the status says what to do
          content:
            application/json:
              schema: {$ref: '#/components/schemas/Error'}
  /v1/clusters/{ns}/{cluster}/leader/{component}:
    put:
      summary: Publish an address
      parameters:
      - name: ns
        in: path
        required: true
        schema: {type: string}
      - name: cluster
        in: path
        required: true
        schema: {type: string}
      - name: component
        in: path
        required: true
        schema: {type: string}
      - {$ref: '#/components/parameters/Session'}
      - {$ref: '#/components/parameters/Fence'}
      responses:
        '200':
          description: done, and durable where it writes
          content:
            application/json:
              schema:
                type: object
                required: [revision]
                properties:
                  revision: {type: integer}
                additionalProperties: true
        default:
          description: not done; the status says what to do
          content:
            application/json:
              schema: {$ref: '#/components/schemas/Error'}
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              required: [address, leader_session]
              properties:
                leader_session: {type: string}
                address: {type: string}
              additionalProperties: true
    delete:
      summary: Withdraw an address
      parameters:
      - name: ns
        in: path
        required: true
        schema: {type: string}
      - name: cluster
        in: path
        required: true
        schema: {type: string}
      - name: component
        in: path
        required: true
        schema: {type: string}
      - {$ref: '#/components/parameters/Session'}
      - {$ref: '#/components/parameters/Fence'}
      responses:
        '200':
          description: done, and durable where it writes
          content:
            application/json:
              schema:
                type: object
                required: [removed]
                properties:
                  removed: {type: boolean}
                additionalProperties: true
        default:
          description: not done; the status says what to do
          content:
            application/json:
              schema: {$ref: '#/components/schemas/Error'}
  /v1/clusters/{ns}/{cluster}/graphs:
    get:
      summary: graphs that can be recovered
      parameters:
      - name: ns
        in: path
        required: true
        schema: {type: string}
      - name: cluster
        in: path
        required: true
        schema: {type: string}
      responses:
        '200':
          description: done, and durable where it writes
          content:
            application/json:
              schema:
                type: object
                required: [graphs]
                properties:
                  graphs:
                    type: array
                    items:
                      type: object
                      required: [digest, id, revision, size]
                      properties:
                        id: {type: string}
                        revision: {type: integer}
                        size: {type: integer}
                        digest: {type: string}
                        quarantined: {type: string, nullable: true}
                      additionalProperties: true
                additionalProperties: true
        default:
          description: not done; the status says what to do
          content:
            application/json:
              schema: {$ref: '#/components/schemas/Error'}
  /v1/clusters/{ns}/{cluster}/graphs/{id}:
    put:
      summary: Store a payload
      parameters:
      - name: ns
        in: path
        required: true
        schema: {type: string}
      - name: cluster
        in: path
        required: true
        schema: {type: string}
      - name: id
        in: path
        required: true
        schema: {type: string}
      - {$ref: '#/components/parameters/Session'}
      - {$ref: '#/components/parameters/Fence'}
      responses:
        '200':
          description: done, and durable where it writes
          content:
            application/json:
              schema:
                type: object
                required: [digest, revision, size]
                properties:
                  revision: {type: integer}
                  size: {type: integer}
                  digest: {type: string}
                additionalProperties: true
        default:
          description: not done; the status says what to do
          content:
            application/json:
              schema: {$ref: '#/components/schemas/Error'}
      requestBody:
        required: true
        content:
          application/octet-stream:
            schema: {type: string, format: binary}
    get:
      summary: Read a payload
      parameters:
      - name: ns
        in: path
        required: true
        schema: {type: string}
      - name: cluster
        in: path
        required: true
        schema: {type: string}
      - name: id
        in: path
        required: true
        schema: {type: string}
      responses:
        '200':
          description: done, and durable where it writes
          content:
            application/octet-stream:
              schema: {type: string, format: binary}
        default:
          description: not done; the status says what to do
          content:
            application/json:
              schema: {$ref: '#/components/schemas/Error'}
    delete:
      summary: Delete a payload
      parameters:
      - name: ns
        in: path
        required: true
        schema: {type: string}
      - name: cluster
        in: path
        required: true
        schema: {type: string}
      - name: id
        in: path
        required: true
        schema: {type: string}
      - {$ref: '#/components/parameters/Session'}
      - {$ref: '#/components/parameters/Fence'}
      responses:
        '200':
          description: done, and durable where it writes
          content:
            application/json:
              schema:
                type: object
                required: [removed]
                properties:
                  removed: {type: boolean}
                additionalProperties: true
        default:
          description: not done; the status says what to do
          content:
            application/json:
              schema: {$ref: '#/components/schemas/Error'}
  /v1/clusters/{ns}/{cluster}/graphs/{id}/info:
    get:
      summary: Size, digest and revision
      parameters:
      - name: ns
        in: path
        required: true
        schema: {type: string}
      - name: cluster
        in: path
        required: true
        schema: {type: string}
      - name: id
        in: path
        required: true
        schema: {type: string}
      responses:
        '200':
          description: done, and durable where it writes
          content:
            application/json:
              schema:
                type: object
                required: [digest, id, revision, size]
                properties:
                  id: {type: string}
                  revision: {type: integer}
                  size: {type: integer}
                  digest: {type: string}
                  quarantined: {type: string, nullable: true}
                additionalProperties: true
        default:
          description: not done; the status says what to do
          content:
            application/json:
              schema: {$ref: '#/components/schemas/Error'}
  /v1/clusters/{ns}/{cluster}/graphs/{id}/quarantine:
    post:
      summary: Set a payload aside
      parameters:
      - name: ns
        in: path
        required: true
        schema: {type: string}
      - name: cluster
        in: path
        required: true
        schema: {type: string}
      - name: id
        in: path
        required: true
        schema: {type: string}
      - {$ref: '#/components/parameters/Session'}
      - {$ref: '#/components/parameters/Fence'}
      responses:
        '200':
          description: done, and durable where it writes
          content:
            application/json:
              schema:
                type: object
                required: [revision]
                properties:
                  revision: {type: integer}
                additionalProperties: true
        default:
          description: not done; the status says what to do
          content:
            application/json:
              schema: {$ref: '#/components/schemas/Error'}
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              required: [reason]
              properties:
                reason: {type: string}
              additionalProperties: true
  /v1/clusters/{ns}/{cluster}/applications:
    get:
      summary: applications that can be recovered
      parameters:
      - name: ns
        in: path
        required: true
        schema: {type: string}
      - name: cluster
        in: path
        required: true
        schema: {type: string}
      responses:
        '200':
          description: done, and durable where it writes
          content:
            application/json:
              schema:
                type: object
                required: [applications]
                properties:
                  applications:
                    type: array
                    items:
                      type: object
                      required: [digest, id, revision, size]
                      properties:
                        id: {type: string}
                        revision: {type: integer}
                        size: {type: integer}
                        digest: {type: string}
                        quarantined: {type: string, nullable: true}
                      additionalProperties: true
                additionalProperties: true
        default:
          description: not done; the status says what to do
          content:
            application/json:
              schema: {$ref: '#/components/schemas/Error'}
  /v1/clusters/{ns}/{cluster}/applications/{id}:
    put:
      summary: Store a payload
      parameters:
      - name: ns
        in: path
        required: true
        schema: {type: string}
      - name: cluster
        in: path
        required: true
        schema: {type: string}
      - name: id
        in: path
        required: true
        schema: {type: string}
      - {$ref: '#/components/parameters/Session'}
      - {$ref: '#/components/parameters/Fence'}
      responses:
        '200':
          description: done, and durable where it writes
          content:
            application/json:
              schema:
                type: object
                required: [digest, revision, size]
                properties:
                  revision: {type: integer}
                  size: {type: integer}
                  digest: {type: string}
                additionalProperties: true
        default:
          description: not done; the status says what to do
          content:
            application/json:
              schema: {$ref: '#/components/schemas/Error'}
      requestBody:
        required: true
        content:
          application/octet-stream:
            schema: {type: string, format: binary}
    get:
      summary: Read a payload
      parameters:
      - name: ns
        in: path
        required: true
        schema: {type: string}
      - name: cluster
        in: path
        required: true
        schema: {type: string}
      - name: id
        in: path
        required: true
        schema: {type: string}
      responses:
        '200':
          description: done, and durable where it writes
          content:
            application/octet-stream:
              schema: {type: string, format: binary}
        default:
          description: not done; the status says what to do
          content:
            application/json:
              schema: {$ref: '#/components/schemas/Error'}
    delete:
      summary: Delete a payload
      parameters:
      - name: ns
        in: path
        required: true
        schema: {type: string}
      - name: cluster
        in: path
        required: true
        schema: {type: string}
      - name: id
        in: path
        required: true
        schema: {type: string}
      - {$ref: '#/components/parameters/Session'}
      - {$ref: '#/components/parameters/Fence'}
      responses:
        '200':
          description: done, and durable where it writes
          content:
            application/json:
              schema:
                type: object
                required: [removed]
                properties:
                  removed: {type: boolean}
                additionalProperties: true
        default:
          description: not done; the status says what to do
          content:
            application/json:
              schema: {$ref: '#/components/schemas/Error'}
  /v1/clusters/{ns}/{cluster}/applications/{id}/info:
    get:
      summary: Size, digest and revision
      parameters:
      - name: ns
        in: path
        required: true
        schema: {type: string}
      - name: cluster
        in: path
        required: true
        schema: {type: string}
      - name: id
        in: path
        required: true
        schema: {type: string}
      responses:
        '200':
          description: done, and durable where it writes
          content:
            application/json:
              schema:
                type: object
                required: [digest, id, revision, size]
                properties:
                  id: {type: string}
                  revision: {type: integer}
                  size: {type: integer}
                  digest: {type: string}
                  quarantined: {type: string, nullable: true}
                additionalProperties: true
        default:
          description: not done; the status says what to do
          content:
            application/json:
              schema: {$ref: '#/components/schemas/Error'}
  /v1/clusters/{ns}/{cluster}/applications/{id}/quarantine:
    post:
      summary: Set a payload aside
      parameters:
      - name: ns
        in: path
        required: true
        schema: {type: string}
      - name: cluster
        in: path
        required: true
        schema: {type: string}
      - name: id
        in: path
        required: true
        schema: {type: string}
      - {$ref: '#/components/parameters/Session'}
      - {$ref: '#/components/parameters/Fence'}
      responses:
        '200':
          description: done, and durable where it writes
          content:
            application/json:
              schema:
                type: object
                required: [revision]
                properties:
                  revision: {type: integer}
                additionalProperties: true
        default:
          description: not done; the status says what to do
          content:
            application/json:
              schema: {$ref: '#/components/schemas/Error'}
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              required: [reason]
              properties:
                reason: {type: string}
              additionalProperties: true
  /v1/clusters/{ns}/{cluster}/jobs/{job}/checkpoints:
    post:
      summary: Commit a completed checkpoint
      parameters:
      - name: ns
        in: path
        required: true
        schema: {type: string}
      - name: cluster
        in: path
        required: true
        schema: {type: string}
      - name: job
        in: path
        required: true
        schema: {type: string}
      - {$ref: '#/components/parameters/Session'}
      - {$ref: '#/components/parameters/Fence'}
      responses:
        '200':
          description: done, and durable where it writes
          content:
            application/json:
              schema:
                type: object
                required: [revision, subsumed]
                properties:
                  revision: {type: integer}
                  subsumed:
                    type: array
                    items: {type: integer}
                  from: {type: integer}
                  to: {type: integer}
                additionalProperties: true
        default:
          description: not done; the status says what to do
          content:
            application/json:
              schema: {$ref: '#/components/schemas/Error'}
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              required: [completed_ms, id, properties, size, started_ms]
              properties:
                id: {type: integer}
                pointer: {type: string, nullable: true}
                started_ms: {type: integer}
                completed_ms: {type: integer}
                size: {type: integer}
                properties:
                  type: object
                  properties:
                    type: {type: string}
                    sharing: {type: string}
                    post_action: {type: string, nullable: true}
                    discard_on:
                      type: array
                      items: {type: string}
                inline: {type: string, nullable: true}
                num_retained: {type: integer}
                discarded:
                  type: array
                  items: {type: integer}
                reserve: {type: integer}
              additionalProperties: true
    get:
      summary: Checkpoints, discards and next id
      parameters:
      - name: ns
        in: path
        required: true
        schema: {type: string}
      - name: cluster
        in: path
        required: true
        schema: {type: string}
      - name: job
        in: path
        required: true
        schema: {type: string}
      - {name: recent, in: query, schema: {type: boolean}, description: also what was committed since this replica leads}
      - {name: others, in: query, schema: {type: boolean}, description: also the folders of jobs of the same id that other clusters have; not for JobManagers}
      responses:
        '200':
          description: done, and durable where it writes
          content:
            application/json:
              schema:
                type: object
                required: [checkpoints, discards, next_id, revision]
                properties:
                  recent:
                    type: array
                    items:
                      type: object
                      required: [completed_ms, id, savepoint, size, started_ms]
                      properties:
                        id: {type: integer}
                        started_ms: {type: integer}
                        completed_ms: {type: integer}
                        size: {type: integer}
                        savepoint: {type: boolean}
                      additionalProperties: true
                  next_id: {type: integer}
                  checkpoints:
                    type: array
                    items:
                      type: object
                      required: [completed_ms, id, size, started_ms]
                      properties:
                        id: {type: integer}
                        pointer: {type: string, nullable: true}
                        started_ms: {type: integer}
                        completed_ms: {type: integer}
                        size: {type: integer}
                        properties: {type: object, nullable: true}
                        inline: {type: string, nullable: true}
                        quarantined: {type: string, nullable: true}
                      additionalProperties: true
                  of_former_owners:
                    type: array
                    items: {type: object}
                  others:
                    type: array
                    items:
                      type: object
                      required: [cluster, folder, id, namespace]
                      properties:
                        namespace: {type: string}
                        cluster: {type: string}
                        folder: {type: string}
                        id: {type: integer}
                  borrowers:
                    type: array
                    items:
                      type: object
                      required: [folder, job]
                      properties:
                        job: {type: string}
                        folder: {type: string}
                  discards:
                    type: array
                    items:
                      type: object
                      required: [completed_ms, id, size, started_ms]
                      properties:
                        id: {type: integer}
                        pointer: {type: string, nullable: true}
                        started_ms: {type: integer}
                        completed_ms: {type: integer}
                        size: {type: integer}
                        properties: {type: object, nullable: true}
                        inline: {type: string, nullable: true}
                        quarantined: {type: string, nullable: true}
                      additionalProperties: true
                  revision: {type: integer}
                additionalProperties: true
        default:
          description: not done; the status says what to do
          content:
            application/json:
              schema: {$ref: '#/components/schemas/Error'}
    delete:
      summary: Clear the list
      parameters:
      - name: ns
        in: path
        required: true
        schema: {type: string}
      - name: cluster
        in: path
        required: true
        schema: {type: string}
      - name: job
        in: path
        required: true
        schema: {type: string}
      - {$ref: '#/components/parameters/Session'}
      - {$ref: '#/components/parameters/Fence'}
      responses:
        '200':
          description: done, and durable where it writes
          content:
            application/json:
              schema:
                type: object
                required: [removed]
                properties:
                  removed: {type: integer}
                additionalProperties: true
        default:
          description: not done; the status says what to do
          content:
            application/json:
              schema: {$ref: '#/components/schemas/Error'}
  /v1/clusters/{ns}/{cluster}/jobs/{job}/checkpoints/{id}:
    delete:
      summary: Remove an entry; it becomes a discard
      parameters:
      - name: ns
        in: path
        required: true
        schema: {type: string}
      - name: cluster
        in: path
        required: true
        schema: {type: string}
      - name: job
        in: path
        required: true
        schema: {type: string}
      - name: id
        in: path
        required: true
        schema: {type: string}
      - {$ref: '#/components/parameters/Session'}
      - {$ref: '#/components/parameters/Fence'}
      responses:
        '200':
          description: done, and durable where it writes
          content:
            application/json:
              schema:
                type: object
                required: [removed]
                properties:
                  removed: {type: boolean}
                additionalProperties: true
        default:
          description: not done; the status says what to do
          content:
            application/json:
              schema: {$ref: '#/components/schemas/Error'}
  /v1/clusters/{ns}/{cluster}/jobs/{job}/checkpoints/{id}/quarantine:
    post:
      summary: Set an entry aside
      parameters:
      - name: ns
        in: path
        required: true
        schema: {type: string}
      - name: cluster
        in: path
        required: true
        schema: {type: string}
      - name: job
        in: path
        required: true
        schema: {type: string}
      - name: id
        in: path
        required: true
        schema: {type: string}
      - {$ref: '#/components/parameters/Session'}
      - {$ref: '#/components/parameters/Fence'}
      responses:
        '200':
          description: done, and durable where it writes
          content:
            application/json:
              schema:
                type: object
                required: [revision]
                properties:
                  revision: {type: integer}
                additionalProperties: true
        default:
          description: not done; the status says what to do
          content:
            application/json:
              schema: {$ref: '#/components/schemas/Error'}
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              required: [reason]
              properties:
                reason: {type: string}
              additionalProperties: true
  /v1/clusters/{ns}/{cluster}/jobs/{job}/discards/done:
    post:
      summary: Strike off finished discards
      parameters:
      - name: ns
        in: path
        required: true
        schema: {type: string}
      - name: cluster
        in: path
        required: true
        schema: {type: string}
      - name: job
        in: path
        required: true
        schema: {type: string}
      - {$ref: '#/components/parameters/Session'}
      - {$ref: '#/components/parameters/Fence'}
      responses:
        '200':
          description: done, and durable where it writes
          content:
            application/json:
              schema:
                type: object
                required: [struck]
                properties:
                  struck: {type: integer}
                additionalProperties: true
        default:
          description: not done; the status says what to do
          content:
            application/json:
              schema: {$ref: '#/components/schemas/Error'}
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              required: [ids]
              properties:
                ids:
                  type: array
                  items: {type: integer}
              additionalProperties: true
  /v1/clusters/{ns}/{cluster}/jobs/{job}/counter/reserve:
    post:
      summary: Reserve checkpoint ids
      parameters:
      - name: ns
        in: path
        required: true
        schema: {type: string}
      - name: cluster
        in: path
        required: true
        schema: {type: string}
      - name: job
        in: path
        required: true
        schema: {type: string}
      - {$ref: '#/components/parameters/Session'}
      - {$ref: '#/components/parameters/Fence'}
      responses:
        '200':
          description: done, and durable where it writes
          content:
            application/json:
              schema:
                type: object
                required: [from, to]
                properties:
                  from: {type: integer}
                  to: {type: integer}
                additionalProperties: true
        default:
          description: not done; the status says what to do
          content:
            application/json:
              schema: {$ref: '#/components/schemas/Error'}
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              required: [count]
              properties:
                count: {type: integer}
              additionalProperties: true
  /v1/clusters/{ns}/{cluster}/jobs/{job}/counter/raise:
    post:
      summary: Raise the next id
      parameters:
      - name: ns
        in: path
        required: true
        schema: {type: string}
      - name: cluster
        in: path
        required: true
        schema: {type: string}
      - name: job
        in: path
        required: true
        schema: {type: string}
      - {$ref: '#/components/parameters/Session'}
      - {$ref: '#/components/parameters/Fence'}
      responses:
        '200':
          description: done, and durable where it writes
          content:
            application/json:
              schema:
                type: object
                required: [next_id]
                properties:
                  next_id: {type: integer}
                additionalProperties: true
        default:
          description: not done; the status says what to do
          content:
            application/json:
              schema: {$ref: '#/components/schemas/Error'}
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              required: [to]
              properties:
                to: {type: integer}
              additionalProperties: true
  /v1/clusters/{ns}/{cluster}/results:
    get:
      summary: Recorded results
      parameters:
      - name: ns
        in: path
        required: true
        schema: {type: string}
      - name: cluster
        in: path
        required: true
        schema: {type: string}
      responses:
        '200':
          description: done, and durable where it writes
          content:
            application/json:
              schema:
                type: object
                required: [results]
                properties:
                  results:
                    type: array
                    items:
                      type: object
                      required: [id, state]
                      properties:
                        id: {type: string}
                        state:
                          type: string
                          enum: [dirty, clean]
                        result: {}
                        quarantined: {type: string, nullable: true}
                      additionalProperties: true
                additionalProperties: true
        default:
          description: not done; the status says what to do
          content:
            application/json:
              schema: {$ref: '#/components/schemas/Error'}
  /v1/clusters/{ns}/{cluster}/results/{id}:
    put:
      summary: Record a dirty result
      parameters:
      - name: ns
        in: path
        required: true
        schema: {type: string}
      - name: cluster
        in: path
        required: true
        schema: {type: string}
      - name: id
        in: path
        required: true
        schema: {type: string}
      - {$ref: '#/components/parameters/Session'}
      - {$ref: '#/components/parameters/Fence'}
      responses:
        '200':
          description: done, and durable where it writes
          content:
            application/json:
              schema:
                type: object
                required: [revision]
                properties:
                  revision: {type: integer}
                additionalProperties: true
        default:
          description: not done; the status says what to do
          content:
            application/json:
              schema: {$ref: '#/components/schemas/Error'}
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              required: [result]
              properties:
                result: {}
              additionalProperties: true
    get:
      summary: One result
      parameters:
      - name: ns
        in: path
        required: true
        schema: {type: string}
      - name: cluster
        in: path
        required: true
        schema: {type: string}
      - name: id
        in: path
        required: true
        schema: {type: string}
      responses:
        '200':
          description: done, and durable where it writes
          content:
            application/json:
              schema:
                type: object
                required: [id, state]
                properties:
                  id: {type: string}
                  state:
                    type: string
                    enum: [dirty, clean]
                  result: {}
                  quarantined: {type: string, nullable: true}
                additionalProperties: true
        default:
          description: not done; the status says what to do
          content:
            application/json:
              schema: {$ref: '#/components/schemas/Error'}
  /v1/clusters/{ns}/{cluster}/results/{id}/clean:
    post:
      summary: Mark it clean
      parameters:
      - name: ns
        in: path
        required: true
        schema: {type: string}
      - name: cluster
        in: path
        required: true
        schema: {type: string}
      - name: id
        in: path
        required: true
        schema: {type: string}
      - {$ref: '#/components/parameters/Session'}
      - {$ref: '#/components/parameters/Fence'}
      responses:
        '200':
          description: done, and durable where it writes
          content:
            application/json:
              schema:
                type: object
                required: [revision]
                properties:
                  revision: {type: integer}
                additionalProperties: true
        default:
          description: not done; the status says what to do
          content:
            application/json:
              schema: {$ref: '#/components/schemas/Error'}
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              required: [keep]
              properties:
                keep: {type: boolean}
              additionalProperties: true
  /v1/clusters/{ns}/{cluster}/results/{id}/quarantine:
    post:
      summary: Set a result aside
      parameters:
      - name: ns
        in: path
        required: true
        schema: {type: string}
      - name: cluster
        in: path
        required: true
        schema: {type: string}
      - name: id
        in: path
        required: true
        schema: {type: string}
      - {$ref: '#/components/parameters/Session'}
      - {$ref: '#/components/parameters/Fence'}
      responses:
        '200':
          description: done, and durable where it writes
          content:
            application/json:
              schema:
                type: object
                required: [revision]
                properties:
                  revision: {type: integer}
                additionalProperties: true
        default:
          description: not done; the status says what to do
          content:
            application/json:
              schema: {$ref: '#/components/schemas/Error'}
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              required: [reason]
              properties:
                reason: {type: string}
              additionalProperties: true
  /v1/clusters/{ns}/{cluster}/application-results:
    get:
      summary: Recorded results
      parameters:
      - name: ns
        in: path
        required: true
        schema: {type: string}
      - name: cluster
        in: path
        required: true
        schema: {type: string}
      responses:
        '200':
          description: done, and durable where it writes
          content:
            application/json:
              schema:
                type: object
                required: [application-results]
                properties:
                  application-results:
                    type: array
                    items:
                      type: object
                      required: [id, state]
                      properties:
                        id: {type: string}
                        state:
                          type: string
                          enum: [dirty, clean]
                        result: {}
                        quarantined: {type: string, nullable: true}
                      additionalProperties: true
                additionalProperties: true
        default:
          description: not done; the status says what to do
          content:
            application/json:
              schema: {$ref: '#/components/schemas/Error'}
  /v1/clusters/{ns}/{cluster}/application-results/{id}:
    put:
      summary: Record a dirty result
      parameters:
      - name: ns
        in: path
        required: true
        schema: {type: string}
      - name: cluster
        in: path
        required: true
        schema: {type: string}
      - name: id
        in: path
        required: true
        schema: {type: string}
      - {$ref: '#/components/parameters/Session'}
      - {$ref: '#/components/parameters/Fence'}
      responses:
        '200':
          description: done, and durable where it writes
          content:
            application/json:
              schema:
                type: object
                required: [revision]
                properties:
                  revision: {type: integer}
                additionalProperties: true
        default:
          description: not done; the status says what to do
          content:
            application/json:
              schema: {$ref: '#/components/schemas/Error'}
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              required: [result]
              properties:
                result: {}
              additionalProperties: true
    get:
      summary: One result
      parameters:
      - name: ns
        in: path
        required: true
        schema: {type: string}
      - name: cluster
        in: path
        required: true
        schema: {type: string}
      - name: id
        in: path
        required: true
        schema: {type: string}
      responses:
        '200':
          description: done, and durable where it writes
          content:
            application/json:
              schema:
                type: object
                required: [id, state]
                properties:
                  id: {type: string}
                  state:
                    type: string
                    enum: [dirty, clean]
                  result: {}
                  quarantined: {type: string, nullable: true}
                additionalProperties: true
        default:
          description: not done; the status says what to do
          content:
            application/json:
              schema: {$ref: '#/components/schemas/Error'}
  /v1/clusters/{ns}/{cluster}/application-results/{id}/clean:
    post:
      summary: Mark it clean
      parameters:
      - name: ns
        in: path
        required: true
        schema: {type: string}
      - name: cluster
        in: path
        required: true
        schema: {type: string}
      - name: id
        in: path
        required: true
        schema: {type: string}
      - {$ref: '#/components/parameters/Session'}
      - {$ref: '#/components/parameters/Fence'}
      responses:
        '200':
          description: done, and durable where it writes
          content:
            application/json:
              schema:
                type: object
                required: [revision]
                properties:
                  revision: {type: integer}
                additionalProperties: true
        default:
          description: not done; the status says what to do
          content:
            application/json:
              schema: {$ref: '#/components/schemas/Error'}
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              required: [keep]
              properties:
                keep: {type: boolean}
              additionalProperties: true
  /v1/clusters/{ns}/{cluster}/application-results/{id}/quarantine:
    post:
      summary: Set a result aside
      parameters:
      - name: ns
        in: path
        required: true
        schema: {type: string}
      - name: cluster
        in: path
        required: true
        schema: {type: string}
      - name: id
        in: path
        required: true
        schema: {type: string}
      - {$ref: '#/components/parameters/Session'}
      - {$ref: '#/components/parameters/Fence'}
      responses:
        '200':
          description: done, and durable where it writes
          content:
            application/json:
              schema:
                type: object
                required: [revision]
                properties:
                  revision: {type: integer}
                additionalProperties: true
        default:
          description: not done; the status says what to do
          content:
            application/json:
              schema: {$ref: '#/components/schemas/Error'}
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              required: [reason]
              properties:
                reason: {type: string}
              additionalProperties: true
  /v1/clusters/{ns}/{cluster}/jobs:
    get:
      summary: Jobs of the cluster
      parameters:
      - name: ns
        in: path
        required: true
        schema: {type: string}
      - name: cluster
        in: path
        required: true
        schema: {type: string}
      responses:
        '200':
          description: done, and durable where it writes
          content:
            application/json:
              schema:
                type: object
                required: [jobs]
                properties:
                  jobs:
                    type: array
                    items:
                      type: object
                      required: [checkpoints, discards, id, next_id, state]
                      properties:
                        id: {type: string}
                        state: {type: string}
                        graph: {type: object, nullable: true}
                        checkpoints: {type: integer}
                        latest: {type: integer, nullable: true}
                        next_id: {type: integer}
                        discards: {type: integer}
                      additionalProperties: true
                additionalProperties: true
        default:
          description: not done; the status says what to do
          content:
            application/json:
              schema: {$ref: '#/components/schemas/Error'}
  /v1/clusters/{ns}/{cluster}/jobs/{job}:
    get:
      summary: One job
      parameters:
      - name: ns
        in: path
        required: true
        schema: {type: string}
      - name: cluster
        in: path
        required: true
        schema: {type: string}
      - name: job
        in: path
        required: true
        schema: {type: string}
      responses:
        '200':
          description: done, and durable where it writes
          content:
            application/json:
              schema:
                type: object
                required: [checkpoints, discards, id, next_id, state]
                properties:
                  id: {type: string}
                  state: {type: string}
                  graph: {type: object, nullable: true}
                  checkpoints: {type: integer}
                  latest: {type: integer, nullable: true}
                  next_id: {type: integer}
                  discards: {type: integer}
                additionalProperties: true
        default:
          description: not done; the status says what to do
          content:
            application/json:
              schema: {$ref: '#/components/schemas/Error'}
    delete:
      summary: Delete the HA data of a job
      parameters:
      - name: ns
        in: path
        required: true
        schema: {type: string}
      - name: cluster
        in: path
        required: true
        schema: {type: string}
      - name: job
        in: path
        required: true
        schema: {type: string}
      - {name: trash, in: query, schema: {type: boolean}, description: "true: into the trash, also when the job's end is recorded"}
      - {$ref: '#/components/parameters/Session'}
      - {$ref: '#/components/parameters/Fence'}
      responses:
        '200':
          description: done, and durable where it writes
          content:
            application/json:
              schema:
                type: object
                required: [removed]
                properties:
                  removed: {type: boolean}
                  trash: {type: string, nullable: true}
                additionalProperties: true
        default:
          description: not done; the status says what to do
          content:
            application/json:
              schema: {$ref: '#/components/schemas/Error'}
  /v1/clusters/{ns}/{cluster}:
    get:
      summary: One cluster
      parameters:
      - name: ns
        in: path
        required: true
        schema: {type: string}
      - name: cluster
        in: path
        required: true
        schema: {type: string}
      responses:
        '200':
          description: done, and durable where it writes
          content:
            application/json:
              schema:
                type: object
                required: [checkpoints, cluster, jobs, namespace]
                properties:
                  namespace: {type: string}
                  cluster: {type: string}
                  flink_version: {type: string}
                  holder: {type: string, nullable: true}
                  leader_session: {type: string, nullable: true}
                  registered_ms: {type: integer}
                  waiting: {type: integer}
                  graphs: {type: integer}
                  jobs: {type: integer}
                  checkpoints: {type: integer}
                  results: {type: integer}
                  storage_dir: {type: string}
                  checkpoint_dir: {type: string}
                  owner: {type: string, nullable: true}
                  owner_name: {type: string, nullable: true}
                  quarantines: {type: integer}
                additionalProperties: true
        default:
          description: not done; the status says what to do
          content:
            application/json:
              schema: {$ref: '#/components/schemas/Error'}
    delete:
      summary: Delete the HA data of the cluster
      parameters:
      - name: ns
        in: path
        required: true
        schema: {type: string}
      - name: cluster
        in: path
        required: true
        schema: {type: string}
      - {$ref: '#/components/parameters/Session'}
      - {$ref: '#/components/parameters/Fence'}
      responses:
        '200':
          description: done, and durable where it writes
          content:
            application/json:
              schema:
                type: object
                required: [removed, trashed]
                properties:
                  removed: {type: boolean}
                  trashed: {type: integer}
                additionalProperties: true
        default:
          description: not done; the status says what to do
          content:
            application/json:
              schema: {$ref: '#/components/schemas/Error'}
  /v1/clusters:
    get:
      summary: Registered clusters
      parameters:
      - {name: limit, in: query, schema: {type: integer}, description: at most so many; 500 by default}
      - {name: after, in: query, schema: {type: string}, description: "what the page before gave as next"}
      - {name: match, in: query, schema: {type: string}, description: those whose namespace and name contain this; a blank stands for the slash between them}
      responses:
        '200':
          description: done, and durable where it writes
          content:
            application/json:
              schema:
                type: object
                required: [clusters]
                properties:
                  clusters:
                    type: array
                    items:
                      type: object
                      required: [checkpoints, cluster, jobs, namespace]
                      properties:
                        namespace: {type: string}
                        cluster: {type: string}
                        flink_version: {type: string}
                        holder: {type: string, nullable: true}
                        leader_session: {type: string, nullable: true}
                        registered_ms: {type: integer}
                        waiting: {type: integer}
                        graphs: {type: integer}
                        jobs: {type: integer}
                        checkpoints: {type: integer}
                        results: {type: integer}
                        storage_dir: {type: string}
                        checkpoint_dir: {type: string}
                        owner: {type: string, nullable: true}
                        owner_name: {type: string, nullable: true}
                        quarantines: {type: integer}
                        ha: {type: string}
                      additionalProperties: true
                  unmodified:
                    type: array
                    items:
                      type: object
                      required: [checkpoints, cluster, ha, jobs, namespace, rest, since_ms]
                      properties:
                        namespace: {type: string}
                        cluster: {type: string}
                        ha: {type: string}
                        rest: {type: string}
                        since_ms: {type: integer}
                        jobs: {type: integer}
                        checkpoints: {type: integer}
                      additionalProperties: true
                  next: {type: string}
                additionalProperties: true
        default:
          description: not done; the status says what to do
          content:
            application/json:
              schema: {$ref: '#/components/schemas/Error'}
  /v1/leaders:
    get:
      summary: Who leads which cluster
      parameters:
      - {name: limit, in: query, schema: {type: integer}, description: at most so many; 500 by default}
      - {name: after, in: query, schema: {type: string}, description: "what the page before gave as next"}
      - {name: match, in: query, schema: {type: string}, description: those whose namespace and name contain this; a blank stands for the slash between them}
      responses:
        '200':
          description: done, and durable where it writes
          content:
            application/json:
              schema:
                type: object
                required: [leaders]
                properties:
                  leaders:
                    type: array
                    items:
                      type: object
                      required: [cluster, fence, holder, namespace]
                      properties:
                        namespace: {type: string}
                        cluster: {type: string}
                        holder: {type: string}
                        session: {type: string}
                        leader_session: {type: string}
                        fence: {type: integer}
                        granted_ms: {type: integer}
                        waiting: {type: integer}
                        rest: {type: string, nullable: true, description: "Flink's REST interface and web page, once the leader has published it"}
                      additionalProperties: true
                  next: {type: string}
                additionalProperties: true
        default:
          description: not done; the status says what to do
          content:
            application/json:
              schema: {$ref: '#/components/schemas/Error'}
  /v1/clusters/{ns}/{cluster}/observed:
    get:
      summary: One of them, with its jobs
      parameters:
      - name: ns
        in: path
        required: true
        schema: {type: string}
      - name: cluster
        in: path
        required: true
        schema: {type: string}
      responses:
        '200':
          description: what was seen of it
          content:
            application/json:
              schema:
                type: object
                required: [cluster, flink_version, jobs, live, namespace, since_ms, url]
                properties:
                  namespace: {type: string}
                  cluster: {type: string}
                  url: {type: string}
                  flink_version: {type: string}
                  since_ms: {type: integer}
                  live: {type: object, nullable: true, additionalProperties: true}
                  jobs:
                    type: array
                    items:
                      type: object
                      required: [before, ended_ms, failures, final, first_ms, id, interval_ms, lives, maybe_missed, missed, name, recorded, restore, retains, started_ms, state, states]
                      properties:
                        id: {type: string}
                        name: {type: string}
                        state: {type: string}
                        started_ms: {type: integer}
                        ended_ms: {type: integer}
                        first_ms: {type: integer}
                        interval_ms: {type: integer}
                        recorded: {type: integer}
                        before: {type: integer}
                        missed: {type: integer}
                        maybe_missed: {type: integer}
                        failures: {type: integer}
                        lives: {type: integer}
                        final: {type: boolean}
                        retains: {type: boolean}
                        states: {type: array, items: {type: object, additionalProperties: true}}
                        restore:
                          type: object
                          required: [from, runs, savepoint_under_way, why]
                          properties:
                            from: {type: object, nullable: true, additionalProperties: true}
                            why: {type: string}
                            runs: {type: boolean}
                            savepoint_under_way: {type: boolean}
                            or_else: {type: object, nullable: true, additionalProperties: true}
                          additionalProperties: true
                      additionalProperties: true
                additionalProperties: true
        default:
          description: not done; the status says what to do
          content:
            application/json:
              schema: {$ref: '#/components/schemas/Error'}
    delete:
      summary: Forgets what was seen of it; no file is touched
      parameters:
      - name: ns
        in: path
        required: true
        schema: {type: string}
      - name: cluster
        in: path
        required: true
        schema: {type: string}
      responses:
        '200':
          description: done, and durable
          content:
            application/json:
              schema:
                type: object
                required: [removed]
                properties:
                  removed: {type: boolean}
                  revision: {type: integer}
                additionalProperties: true
        default:
          description: not done; the status says what to do
          content:
            application/json:
              schema: {$ref: '#/components/schemas/Error'}
  /v1/clusters/{ns}/{cluster}/jobs/{job}/observed:
    get:
      summary: One of its jobs, with its newest checkpoints
      parameters:
      - name: ns
        in: path
        required: true
        schema: {type: string}
      - name: cluster
        in: path
        required: true
        schema: {type: string}
      - name: job
        in: path
        required: true
        schema: {type: string}
      responses:
        '200':
          description: what was seen of it
          content:
            application/json:
              schema:
                type: object
                required: [before, checkpoints, ended_ms, failures, final, first_ms, id, interval_ms, lives, maybe_missed, missed, name, recorded, restore, retains, started_ms, state, states]
                properties:
                  id: {type: string}
                  name: {type: string}
                  state: {type: string}
                  started_ms: {type: integer}
                  ended_ms: {type: integer}
                  first_ms: {type: integer}
                  interval_ms: {type: integer}
                  recorded: {type: integer}
                  before: {type: integer}
                  missed: {type: integer}
                  maybe_missed: {type: integer}
                  failures: {type: integer}
                  lives: {type: integer}
                  final: {type: boolean}
                  retains: {type: boolean}
                  states: {type: array, items: {type: object, additionalProperties: true}}
                  restore:
                    type: object
                    required: [from, runs, savepoint_under_way, why]
                    properties:
                      from: {type: object, nullable: true, additionalProperties: true}
                      why: {type: string}
                      runs: {type: boolean}
                      savepoint_under_way: {type: boolean}
                      or_else: {type: object, nullable: true, additionalProperties: true}
                    additionalProperties: true
                  checkpoints:
                    type: array
                    items:
                      type: object
                      required: [completed_ms, discarded, id, path, restored, run, savepoint, size, started_ms, type, written]
                      properties:
                        run: {type: integer}
                        id: {type: integer}
                        savepoint: {type: boolean}
                        type: {type: string}
                        started_ms: {type: integer}
                        completed_ms: {type: integer}
                        size: {type: integer}
                        written: {type: integer}
                        discarded: {type: boolean}
                        restored: {type: boolean}
                        path: {type: string, nullable: true}
                      additionalProperties: true
                additionalProperties: true
        default:
          description: not done; the status says what to do
          content:
            application/json:
              schema: {$ref: '#/components/schemas/Error'}
  /v1/observed:
    get:
      summary: Clusters whose jobs are looked at through their REST interface
      parameters: []
      responses:
        '200':
          description: a page of them
          content:
            application/json:
              schema:
                type: object
                required: [observed]
                properties:
                  next: {type: string}
                  observed:
                    type: array
                    items:
                      type: object
                      required: [cluster, flink_version, jobs, live, missed, namespace, running, since_ms, url]
                      properties:
                        namespace: {type: string}
                        cluster: {type: string}
                        url: {type: string}
                        flink_version: {type: string}
                        since_ms: {type: integer}
                        live: {type: object, nullable: true, additionalProperties: true}
                        jobs: {type: integer}
                        running: {type: integer}
                        missed: {type: integer}
                      additionalProperties: true
                additionalProperties: true
        default:
          description: not done; the status says what to do
          content:
            application/json:
              schema: {$ref: '#/components/schemas/Error'}
  /v1/gc:
    get:
      summary: What the daemon does about garbage
      parameters: []
      responses:
        '200':
          description: done, and durable where it writes
          content:
            application/json:
              schema:
                type: object
                required: [discards, failing, jobs, not_planned, now, policy, requests_expected, totals]
                properties:
                  policy: {type: string}
                  jobs: {type: integer}
                  discards: {type: integer}
                  failing: {type: integer}
                  not_planned: {type: integer}
                  requests_expected: {type: integer}
                  now:
                    type: object
                    nullable: true
                    properties:
                      namespace: {type: string}
                      cluster: {type: string}
                      job: {type: string}
                      what: {type: string}
                      took_ms: {type: integer}
                      planned: {type: integer}
                      done: {type: integer}
                    additionalProperties: true
                  totals:
                    type: object
                    required: [bytes, discards_finished, failures, files, plans, sweeps]
                    additionalProperties: {type: integer}
                additionalProperties: true
        default:
          description: not done; the status says what to do
          content:
            application/json:
              schema: {$ref: '#/components/schemas/Error'}
  /v1/roots:
    get:
      summary: Everything that a job could be restored from
      parameters:
      - name: limit
        in: query
        required: false
        schema: {type: integer}
      - name: after
        in: query
        required: false
        schema: {type: string}
      responses:
        '200':
          description: One page. All pages of a list show the same revision.
          content:
            application/json:
              schema:
                type: object
                required: [incomplete, not_checked, revision, roots]
                properties:
                  roots:
                    type: array
                    items:
                      type: object
                      required: [checkpoint, cluster, job, kind, run, self_contained, source, started_ms, state, uri]
                      properties:
                        kind: {type: string, enum: [checkpoint, handle, files, writer, borrower]}
                        state: {type: string, enum: [active, quarantined, trash, declared]}
                        uri: {type: string}
                        source: {type: string}
                        cluster: {type: string}
                        job: {type: string}
                        lender: {type: string}
                        checkpoint: {type: integer}
                        started_ms: {type: integer}
                        run: {type: integer}
                        self_contained: {type: boolean}
                      additionalProperties: true
                  revision: {type: integer}
                  incomplete: {type: string, nullable: true}
                  not_checked: {type: string, nullable: true}
                  next: {type: string}
                additionalProperties: true
        default:
          description: An error. CONFLICT means that the list has expired.
          content:
            application/json:
              schema: {$ref: '#/components/schemas/Error'}
  /v1/gc/jobs:
    get:
      summary: The jobs whose checkpoints it looks after
      parameters:
      - name: limit
        in: query
        required: false
        schema: {type: integer}
      - name: after
        in: query
        required: false
        schema: {type: string}
      responses:
        '200':
          description: done, and durable where it writes
          content:
            application/json:
              schema:
                type: object
                required: [jobs]
                properties:
                  jobs:
                    type: array
                    items:
                      type: object
                      required: [cluster, discards, due, job, last_discards, last_sweep, namespace, next_sweep_in_ms]
                      properties:
                        namespace: {type: string}
                        cluster: {type: string}
                        job: {type: string}
                        discards: {type: integer}
                        due: {type: boolean}
                        next_sweep_in_ms: {type: integer}
                        last_discards:
                          type: object
                          nullable: true
                          properties:
                            what: {type: string}
                            status: {type: string}
                            message: {type: string, nullable: true}
                            at_ms: {type: integer}
                            took_ms: {type: integer}
                            discards: {type: integer}
                            to_go: {type: integer}
                            to_go_bytes: {type: integer}
                            files: {type: integer}
                            bytes: {type: integer}
                            kept: {type: integer}
                            uncertain: {type: integer}
                            waiting: {type: integer}
                            plan: {type: string, nullable: true}
                            trash: {type: boolean}
                            reasons: {type: object, additionalProperties: {type: integer}}
                          additionalProperties: true
                        last_sweep:
                          type: object
                          nullable: true
                          properties:
                            what: {type: string}
                            status: {type: string}
                            message: {type: string, nullable: true}
                            at_ms: {type: integer}
                            took_ms: {type: integer}
                            discards: {type: integer}
                            to_go: {type: integer}
                            to_go_bytes: {type: integer}
                            files: {type: integer}
                            bytes: {type: integer}
                            kept: {type: integer}
                            uncertain: {type: integer}
                            waiting: {type: integer}
                            plan: {type: string, nullable: true}
                            trash: {type: boolean}
                            reasons: {type: object, additionalProperties: {type: integer}}
                          additionalProperties: true
                      additionalProperties: true
                  next: {type: string}
                additionalProperties: true
        default:
          description: not done; the status says what to do
          content:
            application/json:
              schema: {$ref: '#/components/schemas/Error'}
  /v1/clusters/{ns}/{cluster}/jobs/{job}/gc:
    get:
      summary: One of them
      parameters:
      - name: ns
        in: path
        required: true
        schema: {type: string}
      - name: cluster
        in: path
        required: true
        schema: {type: string}
      - name: job
        in: path
        required: true
        schema: {type: string}
      responses:
        '200':
          description: done, and durable where it writes
          content:
            application/json:
              schema:
                type: object
                required: [cluster, discards, due, job, last_discards, last_sweep, namespace, next_sweep_in_ms]
                properties:
                  namespace: {type: string}
                  cluster: {type: string}
                  job: {type: string}
                  discards: {type: integer}
                  due: {type: boolean}
                  next_sweep_in_ms: {type: integer}
                  last_discards:
                    type: object
                    nullable: true
                    properties:
                      what: {type: string}
                      status: {type: string}
                      message: {type: string, nullable: true}
                      at_ms: {type: integer}
                      took_ms: {type: integer}
                      discards: {type: integer}
                      to_go: {type: integer}
                      to_go_bytes: {type: integer}
                      files: {type: integer}
                      bytes: {type: integer}
                      kept: {type: integer}
                      uncertain: {type: integer}
                      waiting: {type: integer}
                      plan: {type: string, nullable: true}
                      trash: {type: boolean}
                      reasons: {type: object, additionalProperties: {type: integer}}
                    additionalProperties: true
                  last_sweep:
                    type: object
                    nullable: true
                    properties:
                      what: {type: string}
                      status: {type: string}
                      message: {type: string, nullable: true}
                      at_ms: {type: integer}
                      took_ms: {type: integer}
                      discards: {type: integer}
                      to_go: {type: integer}
                      to_go_bytes: {type: integer}
                      files: {type: integer}
                      bytes: {type: integer}
                      kept: {type: integer}
                      uncertain: {type: integer}
                      waiting: {type: integer}
                      plan: {type: string, nullable: true}
                      trash: {type: boolean}
                      reasons: {type: object, additionalProperties: {type: integer}}
                    additionalProperties: true
                additionalProperties: true
        default:
          description: not done; the status says what to do
          content:
            application/json:
              schema: {$ref: '#/components/schemas/Error'}
  /v1/clusters/{ns}/{cluster}/jobs/{job}/gc/plan:
    post:
      summary: Have a job's checkpoint folder judged
      parameters:
      - name: ns
        in: path
        required: true
        schema: {type: string}
      - name: cluster
        in: path
        required: true
        schema: {type: string}
      - name: job
        in: path
        required: true
        schema: {type: string}
      responses:
        '200':
          description: done, and durable where it writes
          content:
            application/json:
              schema:
                type: object
                required: [accepted]
                properties:
                  accepted: {type: boolean}
                additionalProperties: true
        default:
          description: not done; the status says what to do
          content:
            application/json:
              schema: {$ref: '#/components/schemas/Error'}
  /v1/clusters/{ns}/{cluster}/jobs/{job}/gc/run:
    post:
      summary: Have a job's checkpoint folder swept
      parameters:
      - name: ns
        in: path
        required: true
        schema: {type: string}
      - name: cluster
        in: path
        required: true
        schema: {type: string}
      - name: job
        in: path
        required: true
        schema: {type: string}
      responses:
        '200':
          description: done, and durable where it writes
          content:
            application/json:
              schema:
                type: object
                required: [accepted]
                properties:
                  accepted: {type: boolean}
                additionalProperties: true
        default:
          description: not done; the status says what to do
          content:
            application/json:
              schema: {$ref: '#/components/schemas/Error'}
  /v1/clusters/{ns}/{cluster}/deployment:
    put:
      summary: Declare an application's deployment and quarantine the jobs of an earlier one
      parameters:
      - name: ns
        in: path
        required: true
        schema: {type: string}
      - name: cluster
        in: path
        required: true
        schema: {type: string}
      - {$ref: '#/components/parameters/Session'}
      - {$ref: '#/components/parameters/Fence'}
      responses:
        '200':
          description: done, and durable where it writes
          content:
            application/json:
              schema:
                type: object
                required: [quarantine, revision]
                properties:
                  quarantine: {type: string, nullable: true}
                  revision: {type: integer}
                additionalProperties: true
        default:
          description: not done; the status says what to do
          content:
            application/json:
              schema: {$ref: '#/components/schemas/Error'}
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              properties:
                job: {type: string}
                id: {type: string}
              additionalProperties: false
  /v1/clusters/{ns}/{cluster}/quarantines:
    get:
      summary: What former owners of the cluster left
      parameters:
      - name: ns
        in: path
        required: true
        schema: {type: string}
      - name: cluster
        in: path
        required: true
        schema: {type: string}
      responses:
        '200':
          description: done, and durable where it writes
          content:
            application/json:
              schema:
                type: object
                required: [quarantines]
                properties:
                  quarantines:
                    type: array
                    items:
                      type: object
                      required: [applications, graphs, id, jobs, next_owner, next_owner_name, owner, owner_name, since_ms]
                      properties:
                        id: {type: string}
                        owner: {type: string}
                        owner_name: {type: string}
                        next_owner: {type: string}
                        next_owner_name: {type: string}
                        since_ms: {type: integer}
                        graphs:
                          type: array
                          items: {type: string}
                        applications:
                          type: array
                          items: {type: string}
                        jobs:
                          type: array
                          items:
                            type: object
                            required: [checkpoints, id, next_id, state]
                            properties:
                              id: {type: string}
                              state: {type: string}
                              checkpoints: {type: integer}
                              latest: {type: integer, nullable: true}
                              next_id: {type: integer}
                              discards: {type: integer}
                            additionalProperties: true
                      additionalProperties: true
                additionalProperties: true
        default:
          description: not done; the status says what to do
          content:
            application/json:
              schema: {$ref: '#/components/schemas/Error'}
  /v1/clusters/{ns}/{cluster}/quarantines/{id}/adopt:
    post:
      summary: Give it back to the cluster
      parameters:
      - name: ns
        in: path
        required: true
        schema: {type: string}
      - name: cluster
        in: path
        required: true
        schema: {type: string}
      - name: id
        in: path
        required: true
        schema: {type: string}
      responses:
        '200':
          description: done, and durable where it writes
          content:
            application/json:
              schema:
                type: object
                required: [adopted]
                properties:
                  adopted: {type: boolean}
                  application: {type: boolean}
                additionalProperties: true
        default:
          description: not done; the status says what to do
          content:
            application/json:
              schema: {$ref: '#/components/schemas/Error'}
  /v1/clusters/{ns}/{cluster}/quarantines/{id}/discard:
    post:
      summary: Move it to the trash
      parameters:
      - name: ns
        in: path
        required: true
        schema: {type: string}
      - name: cluster
        in: path
        required: true
        schema: {type: string}
      - name: id
        in: path
        required: true
        schema: {type: string}
      responses:
        '200':
          description: done, and durable where it writes
          content:
            application/json:
              schema:
                type: object
                required: [trash]
                properties:
                  trash: {type: string}
                additionalProperties: true
        default:
          description: not done; the status says what to do
          content:
            application/json:
              schema: {$ref: '#/components/schemas/Error'}
  /v1/trash:
    get:
      summary: Soft-deleted job data
      parameters: []
      responses:
        '200':
          description: done, and durable where it writes
          content:
            application/json:
              schema:
                type: object
                required: [trash]
                properties:
                  trash:
                    type: array
                    items:
                      type: object
                      required: [cluster, deleted_ms, id, job, namespace]
                      properties:
                        id: {type: string}
                        namespace: {type: string}
                        cluster: {type: string}
                        job: {type: string, nullable: true}
                        deleted_ms: {type: integer}
                      additionalProperties: true
                  next: {type: string}
                additionalProperties: true
        default:
          description: not done; the status says what to do
          content:
            application/json:
              schema: {$ref: '#/components/schemas/Error'}
  /v1/trash/{id}/restore:
    post:
      summary: Bring soft-deleted job data back
      parameters:
      - name: id
        in: path
        required: true
        schema: {type: string}
      responses:
        '200':
          description: done, and durable where it writes
          content:
            application/json:
              schema:
                type: object
                required: [restored]
                properties:
                  restored: {type: boolean}
                  job: {type: string, nullable: true}
                additionalProperties: true
        default:
          description: not done; the status says what to do
          content:
            application/json:
              schema: {$ref: '#/components/schemas/Error'}
  /v1/audit:
    get:
      summary: What was done by hand, when and by whom
      parameters:
      - {name: limit, in: query, schema: {type: integer}, description: at most so many; 500 by default}
      - {name: after, in: query, schema: {type: string}, description: "what the page before gave as next"}
      - {name: newest, in: query, schema: {type: integer}, description: begins so many entries before the end}
      responses:
        '200':
          description: the newest 10,000, oldest first
          content:
            application/json:
              schema:
                type: object
                required: [audit]
                properties:
                  audit:
                    type: array
                    items:
                      type: object
                      required: [address, at_ms, id, method, path, revision, who]
                      properties:
                        id: {type: integer}
                        revision: {type: integer}
                        at_ms: {type: integer}
                        who: {type: string}
                        address: {type: string}
                        method: {type: string}
                        path: {type: string}
                      additionalProperties: true
                  next: {type: string}
                additionalProperties: true
        default:
          description: not done; the status says what to do
          content:
            application/json:
              schema: {$ref: '#/components/schemas/Error'}
  /v1/orphans:
    get:
      summary: Flink clusters that are not on Holdfast, as this replica's last look found them
      parameters: []
      responses:
        '200':
          description: all that were seen, with their verdicts
          content:
            application/json:
              schema:
                type: object
                required: [clusters, enabled, interval_ms, looked_ms, looking, pairs, policy, took_ms]
                properties:
                  enabled: {type: boolean}
                  policy: {type: string}
                  interval_ms: {type: integer}
                  looking: {type: boolean}
                  looked_ms: {type: integer}
                  took_ms: {type: integer}
                  error: {type: string}
                  clusters:
                    type: array
                    items:
                      type: object
                      required: [backend, changed_ms, cluster, jobs, living, look_again_ms, namespace, objects, orphan, reasons, sentence, verdict]
                      properties:
                        namespace: {type: string}
                        cluster: {type: string}
                        backend: {type: string}
                        verdict: {type: string}
                        sentence: {type: string}
                        orphan: {type: boolean}
                        living: {type: boolean}
                        changed_ms: {type: integer}
                        look_again_ms: {type: integer}
                        reasons: {type: array, items: {type: object, additionalProperties: true}}
                        jobs: {type: array, items: {type: object, additionalProperties: true}}
                        objects: {type: array, items: {type: string}}
                      additionalProperties: true
                  pairs: {type: array, items: {type: string}}
                additionalProperties: true
        default:
          description: not done; the status says what to do
          content:
            application/json:
              schema: {$ref: '#/components/schemas/Error'}
  /v1/alerts:
    get:
      summary: What this replica knows to be wrong now, and how its messages about it fare
      parameters: []
      responses:
        '200':
          description: all alerts, those that nobody has been told of included
          content:
            application/json:
              schema:
                type: object
                required: [alerts, channels, dropped, enabled, leads, noted, replica]
                properties:
                  enabled: {type: boolean}
                  noted: {type: boolean, description: what was told is in the store}
                  leads: {type: boolean}
                  replica: {type: string}
                  dropped: {type: integer}
                  channels:
                    type: array
                    items:
                      type: object
                      required: [channel, error, failed, last_sent_ms, sent]
                      properties:
                        channel: {type: string}
                        sent: {type: integer}
                        failed: {type: integer}
                        last_sent_ms: {type: integer}
                        error: {type: string}
                      additionalProperties: false
                  alerts:
                    type: array
                    items:
                      type: object
                      required: [cluster, job, namespace, rule, severity, silenced, since_ms, state, text, title, told]
                      properties:
                        rule: {type: string}
                        title: {type: string}
                        severity: {type: string, enum: [info, warning, critical]}
                        state: {type: string, enum: [pending, firing, resolved]}
                        namespace: {type: string}
                        cluster: {type: string}
                        job: {type: string}
                        text: {type: string}
                        since_ms: {type: integer}
                        resolved_ms: {type: integer}
                        silenced: {type: boolean}
                        told: {type: array, items: {type: string}}
                      additionalProperties: false
                additionalProperties: false
        default:
          description: not done; the status says what to do
          content:
            application/json:
              schema: {$ref: '#/components/schemas/Error'}
  /v1/alerts/test:
    post:
      summary: Sends a message that says it is a test
      parameters:
        - {name: channel, in: query, required: false, schema: {type: string}}
      responses:
        '200':
          description: the outcome for each channel
          content:
            application/json:
              schema:
                type: object
                required: [channels, failed, sent]
                properties:
                  sent: {type: integer}
                  failed: {type: integer}
                  channels:
                    type: array
                    items:
                      type: object
                      required: [channel, error, sent, took_ms]
                      properties:
                        channel: {type: string}
                        sent: {type: boolean}
                        error: {type: string}
                        took_ms: {type: integer}
                      additionalProperties: false
                additionalProperties: false
        default:
          description: not done; the status says what to do
          content:
            application/json:
              schema: {$ref: '#/components/schemas/Error'}
  /admission:
    post:
      summary: The admission webhook of Kubernetes
      parameters: []
      requestBody:
        required: true
        content:
          application/json:
            schema: {type: object, description: an AdmissionReview of admission.k8s.io/v1, additionalProperties: true}
      responses:
        '200':
          description: an AdmissionReview with the answer
          content:
            application/json:
              schema:
                type: object
                required: [apiVersion, kind, response]
                properties:
                  apiVersion: {type: string}
                  kind: {type: string}
                  response: {type: object, additionalProperties: true}
                additionalProperties: true
        default:
          description: not done; the status says what to do
          content:
            application/json:
              schema: {$ref: '#/components/schemas/Error'}
  /:
    get:
      summary: The page of the status page
      parameters: []
      responses:
        '200':
          description: the file
          headers:
            ETag: {schema: {type: string}}
            Content-Security-Policy: {schema: {type: string}}
          content:
            text/html:
              schema: {type: string}
        '304':
          description: If-None-Match has named its ETag
        default:
          description: not done; the status says what to do
          content:
            application/json:
              schema: {$ref: '#/components/schemas/Error'}
  /ui/app.js:
    get:
      summary: The script of the status page
      parameters: []
      responses:
        '200':
          description: the file
          headers:
            ETag: {schema: {type: string}}
            Content-Security-Policy: {schema: {type: string}}
          content:
            text/javascript:
              schema: {type: string}
        '304':
          description: If-None-Match has named its ETag
        default:
          description: not done; the status says what to do
          content:
            application/json:
              schema: {$ref: '#/components/schemas/Error'}
  /ui/style.css:
    get:
      summary: The style sheet of the status page
      parameters: []
      responses:
        '200':
          description: the file
          headers:
            ETag: {schema: {type: string}}
            Content-Security-Policy: {schema: {type: string}}
          content:
            text/css:
              schema: {type: string}
        '304':
          description: If-None-Match has named its ETag
        default:
          description: not done; the status says what to do
          content:
            application/json:
              schema: {$ref: '#/components/schemas/Error'}
  /ui/icon.svg:
    get:
      summary: The icon of the status page
      parameters: []
      responses:
        '200':
          description: the file
          headers:
            ETag: {schema: {type: string}}
            Content-Security-Policy: {schema: {type: string}}
          content:
            image/svg+xml:
              schema: {type: string}
        '304':
          description: If-None-Match has named its ETag
        default:
          description: not done; the status says what to do
          content:
            application/json:
              schema: {$ref: '#/components/schemas/Error'}
  /v1/status:
    get:
      summary: The replica
      parameters: []
      responses:
        '200':
          description: done, and durable where it writes
          content:
            application/json:
              schema:
                type: object
                required: [address, clusters, election, epoch, leads_since_ms, name, now_ms, revision, sessions, state, store, version]
                properties:
                  name: {type: string}
                  address: {type: string}
                  leads_since_ms: {type: integer, description: 0 when it does not lead}
                  now_ms: {type: integer}
                  version: {type: string}
                  commit: {type: string, description: 'the commit of the build: 12 hex digits, with "-dirty" if files were modified, or "unknown"'}
                  state: {type: string}
                  leader: {type: string, nullable: true}
                  epoch: {type: integer}
                  revision: {type: integer}
                  started_ms: {type: integer}
                  store: {type: string}
                  store_id: {type: string}
                  store_made_ms: {type: integer, description: when the store was new and empty}
                  store_error: {type: string, nullable: true, description: why the last call to the store failed}
                  election: {type: string}
                  sessions: {type: integer}
                  streams: {type: integer}
                  connections: {type: integer}
                  clusters: {type: integer}
                  entries: {type: integer}
                  bytes: {type: integer}
                  probes:
                    type: object
                    description: connected JobManagers, by whether this replica can probe their port; absent if session.proof-of-death is false
                    properties:
                      reachable: {type: integer}
                      unreachable: {type: integer}
                  door:
                    type: object
                    description: where door.listen is set, the ZooKeeper clients there and the sessions of killed ones that were ended
                    properties:
                      clients: {type: integer}
                      sessions_ended: {type: integer}
                additionalProperties: true
        default:
          description: not done; the status says what to do
          content:
            application/json:
              schema: {$ref: '#/components/schemas/Error'}
  /v1/step-down:
    post:
      summary: The leading replica hands over to a standby
      parameters: []
      responses:
        '200':
          description: it takes no more requests, and hands over when those it has are durable
          content:
            application/json:
              schema:
                type: object
                required: [stepping_down]
                properties:
                  stepping_down: {type: boolean}
                additionalProperties: true
        default:
          description: not done; the status says what to do
          content:
            application/json:
              schema: {$ref: '#/components/schemas/Error'}
  /v1/backup:
    post:
      summary: All that is stored at one moment, as a file
      parameters: []
      responses:
        '200':
          description: a backup (docs/internals/storage-format.md), whole only with the hash at its end
          content:
            application/octet-stream:
              schema: {type: string, format: binary}
        default:
          description: no backup; the status says what to do
          content:
            application/json:
              schema: {$ref: '#/components/schemas/Error'}
  /healthz:
    get:
      summary: Alive; with ready, whether it serves
      parameters:
      - name: ready
        in: query
        required: false
        schema: {type: string}
      responses:
        '200':
          description: done, and durable where it writes
          content:
            application/json:
              schema:
                type: object
                required: [status]
                properties:
                  status: {type: string}
                additionalProperties: true
        default:
          description: not done; the status says what to do
          content:
            application/json:
              schema: {$ref: '#/components/schemas/Error'}
  /readyz:
    get:
      summary: Serving
      parameters: []
      responses:
        '200':
          description: done, and durable where it writes
          content:
            application/json:
              schema:
                type: object
                required: [status]
                properties:
                  status: {type: string}
                additionalProperties: true
        default:
          description: not done; the status says what to do
          content:
            application/json:
              schema: {$ref: '#/components/schemas/Error'}
  /metrics:
    get:
      summary: Prometheus text
      parameters: []
      responses:
        '200':
          description: done, and durable where it writes
          content:
            text/plain:
              schema: {type: string}
        default:
          description: not done; the status says what to do
          content:
            application/json:
              schema: {$ref: '#/components/schemas/Error'}
components:
  schemas:
    Error:
      type: object
      required: [message, retry, status]
      properties:
        status: {type: string}
        message: {type: string}
        retry: {type: boolean}
        leader: {type: string}
      additionalProperties: true
  parameters:
    Session:
      name: Holdfast-Session
      in: header
      required: true
      schema: {type: string, pattern: '^[0-9a-f]{32}$'}
    Fence:
      name: Holdfast-Fence
      in: header
      required: true
      schema: {type: integer}
