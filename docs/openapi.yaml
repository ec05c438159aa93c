# Protocol version 1 as OpenAPI. The meaning is in docs/reference/http-api.md.
openapi: 3.0.3
info:
  title: Holdfast
  version: '1'
  description: Machine-readable description of the HTTP API. See docs/reference/http-api.md for the semantics.
  license: {name: Apache-2.0}
paths:
  /v1/clusters/{ns}/{cluster}/sessions:
    post:
      summary: Open a session and register the cluster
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
          description: Success. Any write is durable.
          content:
            application/json:
              schema:
                type: object
                required: [remaining_ms, revision, session, ttl_ms]
                properties:
                  session: {type: string}
                  ttl_ms: {type: integer}
                  remaining_ms: {type: integer}
                  opened_ms: {type: integer}
                  store_id: {type: string, description: The ID of the metadata store. The plugin names its submission records after it.}
                  store_made_ms: {type: integer, description: 'When the metadata store was created, restored or copied.'}
                  revision: {type: integer}
                  quarantine:
                    type: object
                    description: The data of the cluster's previous owner, which this request quarantined.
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
          description: An error. The status field identifies the cause.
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
        description: Increases with each renewal. A report that arrives after a later one is ignored.
        schema: {type: integer}
      - name: peer
        in: query
        description: The session ID of the latest peer event.
        schema: {type: string}
      - name: probe
        in: query
        description: The result of the latest probe of that peer.
        schema: {type: string, enum: [none, replied, accepted, closed, refused, unreachable]}
      - name: lost_node_ms
        in: query
        description: The leader steps down if it reaches neither the daemon nor that peer for this long.
        schema: {type: integer}
      responses:
        '200':
          description: Success. Any write is durable.
          content:
            application/json:
              schema:
                type: object
                required: [remaining_ms]
                properties:
                  remaining_ms: {type: integer}
                  opened_ms: {type: integer}
                additionalProperties: true
        default:
          description: An error. The status field identifies the cause.
          content:
            application/json:
              schema: {$ref: '#/components/schemas/Error'}
  /v1/clusters/{ns}/{cluster}/sessions/{sid}/events:
    get:
      summary: Stream the events of a session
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
        description: The host:port of the JobManager's RPC service, for failure detection.
        schema: {type: string}
      - name: rpc_tls
        in: query
        description: Whether the RPC service uses TLS.
        schema: {type: boolean}
      - {name: contend, in: query, schema: {type: boolean}, description: Join the cluster's leader election. Otherwise the session leaves it.}
      - {name: failsafe, in: query, schema: {type: boolean}, description: The contender supports failsafe mode. Required while the cluster's flag is set.}
      responses:
        '200':
          description: Success. Any write is durable.
          content:
            application/x-ndjson:
              schema:
                type: object
                required: [event]
                properties:
                  event: {type: string}
                additionalProperties: true
        default:
          description: An error. The status field identifies the cause.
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
          description: Success. Any write is durable.
          content:
            application/json:
              schema:
                type: object
                required: [ended]
                properties:
                  ended: {type: boolean}
                additionalProperties: true
        default:
          description: An error. The status field identifies the cause.
          content:
            application/json:
              schema: {$ref: '#/components/schemas/Error'}
  /v1/clusters/{ns}/{cluster}/leader:
    get:
      summary: Get the leader map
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
          description: Success. Any write is durable.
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
          description: An error. The status field identifies the cause.
          content:
            application/json:
              schema: {$ref: '#/components/schemas/Error'}
  /v1/clusters/{ns}/{cluster}/leader/watch:
    get:
      summary: Stream changes of the leader map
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
          description: Success. Any write is durable.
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
          description: An error. The status field identifies the cause.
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
          description: Success. Any write is durable.
          content:
            application/json:
              schema:
                type: object
                required: [revision]
                properties:
                  revision: {type: integer}
                additionalProperties: true
        default:
          description: An error. The status field identifies the cause.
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
          description: Success. Any write is durable.
          content:
            application/json:
              schema:
                type: object
                required: [removed]
                properties:
                  removed: {type: boolean}
                additionalProperties: true
        default:
          description: An error. The status field identifies the cause.
          content:
            application/json:
              schema: {$ref: '#/components/schemas/Error'}
  /v1/clusters/{ns}/{cluster}/graphs:
    get:
      summary: List recoverable job graphs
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
          description: Success. Any write is durable.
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
          description: An error. The status field identifies the cause.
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
          description: Success. Any write is durable.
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
          description: An error. The status field identifies the cause.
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
      - {name: trash, in: query, schema: {type: string}, description: Read from the trash entry or quarantine with this ID.}
      responses:
        '200':
          description: Success. Any write is durable.
          content:
            application/octet-stream:
              schema: {type: string, format: binary}
        default:
          description: An error. The status field identifies the cause.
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
          description: Success. Any write is durable.
          content:
            application/json:
              schema:
                type: object
                required: [removed]
                properties:
                  removed: {type: boolean}
                additionalProperties: true
        default:
          description: An error. The status field identifies the cause.
          content:
            application/json:
              schema: {$ref: '#/components/schemas/Error'}
  /v1/clusters/{ns}/{cluster}/graphs/{id}/info:
    get:
      summary: Get the size, digest and revision of a payload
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
      - {name: trash, in: query, schema: {type: string}, description: Read from the trash entry or quarantine with this ID.}
      responses:
        '200':
          description: Success. Any write is durable.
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
          description: An error. The status field identifies the cause.
          content:
            application/json:
              schema: {$ref: '#/components/schemas/Error'}
  /v1/clusters/{ns}/{cluster}/graphs/{id}/quarantine:
    post:
      summary: Quarantine a payload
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
          description: Success. Any write is durable.
          content:
            application/json:
              schema:
                type: object
                required: [revision]
                properties:
                  revision: {type: integer}
                additionalProperties: true
        default:
          description: An error. The status field identifies the cause.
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
      summary: List recoverable applications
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
          description: Success. Any write is durable.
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
          description: An error. The status field identifies the cause.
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
          description: Success. Any write is durable.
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
          description: An error. The status field identifies the cause.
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
      - {name: trash, in: query, schema: {type: string}, description: Read from the trash entry or quarantine with this ID.}
      responses:
        '200':
          description: Success. Any write is durable.
          content:
            application/octet-stream:
              schema: {type: string, format: binary}
        default:
          description: An error. The status field identifies the cause.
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
          description: Success. Any write is durable.
          content:
            application/json:
              schema:
                type: object
                required: [removed]
                properties:
                  removed: {type: boolean}
                additionalProperties: true
        default:
          description: An error. The status field identifies the cause.
          content:
            application/json:
              schema: {$ref: '#/components/schemas/Error'}
  /v1/clusters/{ns}/{cluster}/applications/{id}/info:
    get:
      summary: Get the size, digest and revision of a payload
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
      - {name: trash, in: query, schema: {type: string}, description: Read from the trash entry or quarantine with this ID.}
      responses:
        '200':
          description: Success. Any write is durable.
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
          description: An error. The status field identifies the cause.
          content:
            application/json:
              schema: {$ref: '#/components/schemas/Error'}
  /v1/clusters/{ns}/{cluster}/applications/{id}/quarantine:
    post:
      summary: Quarantine a payload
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
          description: Success. Any write is durable.
          content:
            application/json:
              schema:
                type: object
                required: [revision]
                properties:
                  revision: {type: integer}
                additionalProperties: true
        default:
          description: An error. The status field identifies the cause.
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
      - {name: run, in: query, schema: {type: string}, description: Merge this write from a record of failsafe mode into the run with this name.}
      - {name: failsafe_ms, in: query, schema: {type: integer}, description: "With run, how long failsafe mode had lasted. Adds a failsafe-checkpoint event."}
      responses:
        '200':
          description: Success. Any write is durable.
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
                  keep_from: {type: integer, description: 'Only for a request with the header Holdfast-Holds. This checkpoint and all newer ones are retained.'}
                  from: {type: integer}
                  to: {type: integer}
                additionalProperties: true
        default:
          description: An error. The status field identifies the cause.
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
                id: {type: integer, minimum: 0}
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
                    object: {type: string, description: URI of Flink's serialized CompletedCheckpoint}
                inline: {type: string, nullable: true}
                num_retained: {type: integer}
                discarded:
                  type: array
                  items: {type: integer}
                reserve: {type: integer}
              additionalProperties: true
    get:
      summary: List checkpoints, discards and the next checkpoint ID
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
      - {name: recent, in: query, schema: {type: boolean}, description: Also return the checkpoints committed since this replica became the leader.}
      - {name: others, in: query, schema: {type: boolean}, description: Also return the directories of jobs with the same ID in other clusters. Not available to JobManagers.}
      responses:
        '200':
          description: Success. Any write is durable.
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
                  store_id: {type: string}
                  store_made_ms: {type: integer}
                  set_aside_ms: {type: integer}
                  leader: {type: string}
                  origin:
                    type: object
                    properties:
                      store_id: {type: string}
                      run: {type: string}
                      former_run: {type: string}
                      former_storage_dir: {type: string}
                      imported: {type: boolean}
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
                        written_by_ms: {type: integer}
                      additionalProperties: true
                  revision: {type: integer}
                additionalProperties: true
        default:
          description: An error. The status field identifies the cause.
          content:
            application/json:
              schema: {$ref: '#/components/schemas/Error'}
    delete:
      summary: Remove all checkpoints of a job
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
          description: Success. Any write is durable.
          content:
            application/json:
              schema:
                type: object
                required: [removed]
                properties:
                  removed: {type: integer}
                additionalProperties: true
        default:
          description: An error. The status field identifies the cause.
          content:
            application/json:
              schema: {$ref: '#/components/schemas/Error'}
  /v1/clusters/{ns}/{cluster}/jobs/{job}/checkpoints/{id}:
    delete:
      summary: Remove a checkpoint and record it as a discard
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
          description: Success. Any write is durable.
          content:
            application/json:
              schema:
                type: object
                required: [removed]
                properties:
                  removed: {type: boolean}
                additionalProperties: true
        default:
          description: An error. The status field identifies the cause.
          content:
            application/json:
              schema: {$ref: '#/components/schemas/Error'}
  /v1/clusters/{ns}/{cluster}/jobs/{job}/checkpoints/{id}/quarantine:
    post:
      summary: Quarantine a checkpoint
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
          description: Success. Any write is durable.
          content:
            application/json:
              schema:
                type: object
                required: [revision]
                properties:
                  revision: {type: integer}
                additionalProperties: true
        default:
          description: An error. The status field identifies the cause.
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
  /v1/clusters/{ns}/{cluster}/jobs/{job}/checkpoints/{id}/release:
    post:
      summary: End the quarantine of a checkpoint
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
          description: Success. Any write is durable.
          content:
            application/json:
              schema:
                type: object
                required: [revision]
                properties:
                  revision: {type: integer}
                additionalProperties: true
        default:
          description: An error. The status field identifies the cause.
          content:
            application/json:
              schema: {$ref: '#/components/schemas/Error'}
  /v1/clusters/{ns}/{cluster}/jobs/{job}/discards/done:
    post:
      summary: Remove finished discards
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
          description: Success. Any write is durable.
          content:
            application/json:
              schema:
                type: object
                required: [struck]
                properties:
                  struck: {type: integer}
                additionalProperties: true
        default:
          description: An error. The status field identifies the cause.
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
      summary: Reserve checkpoint IDs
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
          description: Success. Any write is durable.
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
          description: An error. The status field identifies the cause.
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
      summary: Raise the next checkpoint ID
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
      - {name: run, in: query, schema: {type: string}, description: Merge this write from a record of failsafe mode into the run with this name.}
      responses:
        '200':
          description: Success. Any write is durable.
          content:
            application/json:
              schema:
                type: object
                required: [next_id]
                properties:
                  next_id: {type: integer}
                additionalProperties: true
        default:
          description: An error. The status field identifies the cause.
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
  /v1/clusters/{ns}/{cluster}/jobs/{job}/origin:
    post:
      summary: Record where a job last ran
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
          description: Success. Any write is durable.
          content:
            application/json:
              schema:
                type: object
                required: [revision]
                properties:
                  revision: {type: integer}
                additionalProperties: true
        default:
          description: An error. The status field identifies the cause.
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
      summary: List results
      parameters:
      - name: ns
        in: path
        required: true
        schema: {type: string}
      - name: cluster
        in: path
        required: true
        schema: {type: string}
      - {name: state, in: query, schema: {type: string, enum: [dirty, clean]}, description: Return only results in this state.}
      responses:
        '200':
          description: Success. Any write is durable.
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
          description: An error. The status field identifies the cause.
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
      - {name: run, in: query, schema: {type: string}, description: Merge this write from a record of failsafe mode into the run with this name.}
      responses:
        '200':
          description: Success. Any write is durable.
          content:
            application/json:
              schema:
                type: object
                required: [revision]
                properties:
                  revision: {type: integer}
                additionalProperties: true
        default:
          description: An error. The status field identifies the cause.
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
      summary: Get a result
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
          description: Success. Any write is durable.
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
          description: An error. The status field identifies the cause.
          content:
            application/json:
              schema: {$ref: '#/components/schemas/Error'}
  /v1/clusters/{ns}/{cluster}/results/{id}/clean:
    post:
      summary: Mark a result as clean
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
          description: Success. Any write is durable.
          content:
            application/json:
              schema:
                type: object
                required: [revision]
                properties:
                  revision: {type: integer}
                additionalProperties: true
        default:
          description: An error. The status field identifies the cause.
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
      summary: Quarantine a result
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
          description: Success. Any write is durable.
          content:
            application/json:
              schema:
                type: object
                required: [revision]
                properties:
                  revision: {type: integer}
                additionalProperties: true
        default:
          description: An error. The status field identifies the cause.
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
      summary: List results
      parameters:
      - name: ns
        in: path
        required: true
        schema: {type: string}
      - name: cluster
        in: path
        required: true
        schema: {type: string}
      - {name: state, in: query, schema: {type: string, enum: [dirty, clean]}, description: Return only results in this state.}
      responses:
        '200':
          description: Success. Any write is durable.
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
          description: An error. The status field identifies the cause.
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
          description: Success. Any write is durable.
          content:
            application/json:
              schema:
                type: object
                required: [revision]
                properties:
                  revision: {type: integer}
                additionalProperties: true
        default:
          description: An error. The status field identifies the cause.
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
      summary: Get a result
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
          description: Success. Any write is durable.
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
          description: An error. The status field identifies the cause.
          content:
            application/json:
              schema: {$ref: '#/components/schemas/Error'}
  /v1/clusters/{ns}/{cluster}/application-results/{id}/clean:
    post:
      summary: Mark a result as clean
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
          description: Success. Any write is durable.
          content:
            application/json:
              schema:
                type: object
                required: [revision]
                properties:
                  revision: {type: integer}
                additionalProperties: true
        default:
          description: An error. The status field identifies the cause.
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
      summary: Quarantine a result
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
          description: Success. Any write is durable.
          content:
            application/json:
              schema:
                type: object
                required: [revision]
                properties:
                  revision: {type: integer}
                additionalProperties: true
        default:
          description: An error. The status field identifies the cause.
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
      summary: List the jobs of a cluster
      parameters:
      - name: ns
        in: path
        required: true
        schema: {type: string}
      - name: cluster
        in: path
        required: true
        schema: {type: string}
      - {name: failed, in: query, schema: {type: boolean}, description: Add the jobs that have failed recently and have no HA metadata left.}
      responses:
        '200':
          description: Success. Any write is durable.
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
          description: An error. The status field identifies the cause.
          content:
            application/json:
              schema: {$ref: '#/components/schemas/Error'}
  /v1/clusters/{ns}/{cluster}/jobs/{job}:
    get:
      summary: Get a job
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
          description: Success. Any write is durable.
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
          description: An error. The status field identifies the cause.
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
      - {name: trash, in: query, schema: {type: boolean}, description: "If true, move the data to the trash even if the job's end is recorded."}
      - {$ref: '#/components/parameters/Session'}
      - {$ref: '#/components/parameters/Fence'}
      responses:
        '200':
          description: Success. Any write is durable.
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
          description: An error. The status field identifies the cause.
          content:
            application/json:
              schema: {$ref: '#/components/schemas/Error'}
  /v1/clusters/{ns}/{cluster}:
    get:
      summary: Get a cluster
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
          description: Success. Any write is durable.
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
                  former_checkpoint_dirs: {type: array, items: {type: object, required: [uri, until], properties: {uri: {type: string, nullable: true}, storage_dir: {type: string, nullable: true}, until: {type: integer}}}}
                  owner: {type: string, nullable: true}
                  owner_name: {type: string, nullable: true}
                  quarantines: {type: integer}
                  deleted: {type: string, nullable: true}
                  workload_scanned: {type: boolean, nullable: true, description: 'Whether the orphan scans cover the workload. Null unless the operator manages the cluster.'}
                additionalProperties: true
        default:
          description: An error. The status field identifies the cause.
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
      - {name: purge, in: query, schema: {type: boolean}, description: Also delete the jobs that would otherwise move to the trash.}
      responses:
        '200':
          description: Success. Any write is durable.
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
          description: An error. The status field identifies the cause.
          content:
            application/json:
              schema: {$ref: '#/components/schemas/Error'}
  /v1/clusters:
    get:
      summary: List registered clusters
      parameters:
      - {name: counts, in: query, schema: {type: boolean}, description: 'Add counts, the numbers of visible clusters and of those without a leader.'}
      - {name: paged, in: query, schema: {type: boolean}, description: 'Include unmodified in the paging, after the registered clusters. By default, the first page has all of unmodified.'}
      - {name: limit, in: query, schema: {type: integer}, description: Maximum number of entries. The default is 500.}
      - {name: after, in: query, schema: {type: string}, description: The value of next from the previous page.}
      - {name: match, in: query, schema: {type: string}, description: Return only clusters whose namespace and name contain this text. A space matches the slash between them.}
      - {name: namespace, in: query, schema: {type: string}, description: Return only clusters in this namespace.}
      - {name: cluster, in: query, schema: {type: string}, description: Return only clusters with this ID.}
      responses:
        '200':
          description: Success. Any write is durable.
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
                        former_checkpoint_dirs: {type: array, items: {type: object, required: [uri, until], properties: {uri: {type: string, nullable: true}, storage_dir: {type: string, nullable: true}, until: {type: integer}}}}
                        owner: {type: string, nullable: true}
                        owner_name: {type: string, nullable: true}
                        quarantines: {type: integer}
                        deleted: {type: string, nullable: true}
                        ha: {type: string}
                        workload_scanned: {type: boolean, nullable: true, description: 'Whether the orphan scans cover the workload. Null unless the operator manages the cluster.'}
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
                        rest: {type: string, nullable: true}
                        since_ms: {type: integer, nullable: true}
                        jobs: {type: integer}
                        checkpoints: {type: integer}
                        workload_scanned: {type: boolean, nullable: true, description: 'Whether the orphan scans cover the workload. Null unless the operator manages the cluster.'}
                      additionalProperties: true
                  next: {type: string}
                additionalProperties: true
        default:
          description: An error. The status field identifies the cause.
          content:
            application/json:
              schema: {$ref: '#/components/schemas/Error'}
  /v1/jobs:
    get:
      summary: List the jobs of all clusters
      parameters:
      - {name: limit, in: query, schema: {type: integer}, description: Maximum number of entries. The default is 500.}
      - {name: after, in: query, schema: {type: string}, description: The value of next from the previous page.}
      - {name: namespace, in: query, schema: {type: string}, description: Return only jobs in this namespace.}
      - {name: cluster, in: query, schema: {type: string}, description: Return only jobs of clusters with this ID.}
      - {name: id, in: query, schema: {type: string}, description: Return only jobs with this ID.}
      - {name: failed, in: query, schema: {type: boolean}, description: Also return jobs that have failed recently and have no HA metadata left.}
      responses:
        '200':
          description: Success. Any write is durable.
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
                      required: [cluster, ha, health, id, name, namespace, recovery, state]
                      properties:
                        namespace: {type: string}
                        cluster: {type: string}
                        id: {type: string}
                        name: {type: string, nullable: true}
                        name_unread: {type: boolean}
                        yarn: {type: object, description: The YARN application of the cluster.}
                        state: {type: string}
                        health: {type: string, enum: [critical, warning, not checked, healthy, inactive]}
                        health_reason: {type: string, nullable: true}
                        ha: {type: string, enum: [holdfast, zookeeper, observed, none]}
                        result: {type: string, nullable: true, enum: [finished, canceled, failed, unknown, null]}
                        cause: {type: string, nullable: true}
                        holder: {type: string, nullable: true}
                        recovery: {type: object, nullable: true}
                        graph: {type: object, nullable: true}
                        checkpoints: {type: integer, nullable: true}
                        latest: {type: integer, nullable: true}
                        latest_ms: {type: integer, nullable: true}
                        next_id: {type: integer, nullable: true}
                        discards: {type: integer, nullable: true}
                        discards_in_use: {type: integer}
                        retained_checkpoint: {type: integer}
                        awaits_adoption: {type: boolean}
                        leader: {type: string, enum: [none, connected, silent, copied]}
                      additionalProperties: true
                  next: {type: string}
                additionalProperties: true
        default:
          description: An error. The status field identifies the cause.
          content:
            application/json:
              schema: {$ref: '#/components/schemas/Error'}
  /v1/jobs/summary:
    get:
      summary: Count, filter and sort the jobs of all clusters
      parameters:
      - {name: namespace, in: query, schema: {type: string}, description: Count and return only jobs in this namespace.}
      - {name: match, in: query, schema: {type: string}, description: 'Count and return only jobs whose name, ID or namespace/cluster contains this text.'}
      - {name: health, in: query, schema: {type: string}, description: Return only jobs with this health.}
      - {name: state, in: query, schema: {type: string}, description: Return only jobs in this state.}
      - {name: sort, in: query, schema: {type: string, enum: [health, name, cluster, state, checkpoint]}, description: The default is health.}
      - {name: reverse, in: query, schema: {type: boolean}, description: Reverse the order.}
      - {name: offset, in: query, schema: {type: integer}, description: Number of jobs to skip.}
      - {name: limit, in: query, schema: {type: integer}, description: 'Maximum number of jobs. The default is 50, the maximum 200.'}
      responses:
        '200':
          description: Success. Any write is durable.
          content:
            application/json:
              schema:
                type: object
                required: [health, jobs, matched, state, total]
                properties:
                  total: {type: integer}
                  health: {type: object, additionalProperties: {type: integer}}
                  state: {type: object, additionalProperties: {type: integer}}
                  matched: {type: integer}
                  jobs:
                    type: array
                    items:
                      type: object
                      description: The fields of GET /v1/jobs, and failovers.
                      required: [cluster, failovers, health, id, namespace, state]
                      properties:
                        failovers:
                          type: object
                          nullable: true
                          required: [count, last_ms, times_ms]
                          properties:
                            count: {type: integer}
                            times_ms: {type: array, items: {type: integer}}
                            last_ms: {type: integer, nullable: true}
                      additionalProperties: true
                additionalProperties: true
        default:
          description: An error. The status field identifies the cause.
          content:
            application/json:
              schema: {$ref: '#/components/schemas/Error'}
  /v1/recover:
    get:
      summary: Find a job's newest restorable state, as `holdfast recover` does
      parameters:
      - {name: name, in: query, required: true, schema: {type: string}, description: 'A job''s name or ID, or the name of a cluster with one job.'}
      - {name: cluster, in: query, schema: {type: string}, description: 'The job''s cluster, as CLUSTER or NAMESPACE/CLUSTER.'}
      - {name: namespace, in: query, schema: {type: string}, description: Search only this namespace.}
      - {name: folder, in: query, schema: {type: string}, description: 'A further directory with checkpoints, savepoints or a mirror.'}
      responses:
        '200':
          description: A job matches. The path is null unless the outcome is found.
          content:
            application/json:
              schema:
                type: object
                required: [outcome, path, reason, runs]
                properties:
                  outcome: {type: string, enum: [found, no state, ambiguous, not checked, not restorable]}
                  path: {type: string, nullable: true}
                  reason: {type: string}
                  id: {type: string}
                  cluster: {type: string}
                  verdict: {type: string, enum: [restorable, not restorable, not checked]}
                  restore:
                    type: object
                    properties:
                      from: {type: object, nullable: true}
                      new_job_id: {type: boolean}
                      resumes: {type: boolean}
                      leader_not_connected: {type: boolean, description: 'The job may have stopped, although `runs` is true. Absent otherwise.'}
                    additionalProperties: true
                  command: {type: string}
                  command_words: {type: array, items: {type: string}}
                  skipped: {type: array, items: {type: object}}
                  warnings: {type: array, items: {type: string}}
                  notes: {type: array, items: {type: string}}
                  end: {type: object}
                  put_back: {type: object}
                  runs:
                    type: array
                    items:
                      type: object
                      required: [id, state, newest]
                      properties:
                        id: {type: string}
                        name: {type: string}
                        cluster: {type: string}
                        state: {type: string}
                        newest: {type: object, nullable: true}
                      additionalProperties: true
                additionalProperties: true
        default:
          description: An error. The status field identifies the cause.
          content:
            application/json:
              schema: {$ref: '#/components/schemas/Error'}
  /v1/runs/hidden:
    get:
      summary: Summarise the runs of a job ID in the clusters that the caller may not see
      parameters:
      - {name: job, in: query, required: true, schema: {type: string}, description: The job ID.}
      - {name: directory, in: query, schema: {type: string}, description: The job's checkpoint directory.}
      responses:
        '200':
          description: Success. Any write is durable.
          content:
            application/json:
              schema:
                type: object
                required: [ended_at, last_checkpoint]
                properties:
                  last_checkpoint: {type: object, nullable: true, required: [id, time], properties: {id: {type: integer}, time: {type: integer}}}
                  ended_at: {type: integer, nullable: true}
                additionalProperties: true
        default:
          description: An error. The status field identifies the cause.
          content:
            application/json:
              schema: {$ref: '#/components/schemas/Error'}
  /v1/runs:
    get:
      summary: List the runs of jobs, newest first
      parameters:
      - {name: limit, in: query, schema: {type: integer}, description: Maximum number of entries. The default is 500.}
      - {name: after, in: query, schema: {type: string}, description: The value of next from the previous page.}
      - {name: namespace, in: query, schema: {type: string}, description: Return only runs in this namespace.}
      - {name: cluster, in: query, schema: {type: string}, description: Return only runs of clusters with this ID.}
      - {name: job, in: query, schema: {type: string}, description: Return only runs with this job ID.}
      - {name: name, in: query, schema: {type: string}, description: Return only runs with this job name.}
      responses:
        '200':
          description: Success. Any write is durable.
          content:
            application/json:
              schema:
                type: object
                required: [runs]
                properties:
                  runs:
                    type: array
                    items:
                      type: object
                      required: [cluster, job_id, name, namespace, status]
                      properties:
                        namespace: {type: string}
                        cluster: {type: string}
                        job_id: {type: string}
                        ha: {type: string, enum: [holdfast, zookeeper, observed]}
                        status: {type: string, enum: [running, finished, canceled, failed, suspended, unknown]}
                        name: {type: string, nullable: true}
                        cause: {type: string, nullable: true}
                        restored_from: {type: string, nullable: true}
                        previous_job_id: {type: string, nullable: true}
                        checkpoint_dir: {type: string, nullable: true}
                        former_checkpoint_dirs: {type: array, items: {type: object, required: [uri, until], properties: {uri: {type: string, nullable: true}, storage_dir: {type: string, nullable: true}, until: {type: integer}}}}
                        savepoint_dir: {type: string, nullable: true}
                        flink_version: {type: string, nullable: true}
                        started_at: {type: integer, nullable: true}
                        ended_at: {type: integer, nullable: true}
                        started_empty: {type: boolean, nullable: true}
                        has_triggered: {type: boolean}
                        unused_state: {type: object, nullable: true}
                        yarn: {type: object, description: The YARN application of the cluster.}
                        last_checkpoint: {type: object, nullable: true, required: [id, path, time], properties: {id: {type: integer}, path: {type: string, nullable: true}, time: {type: integer, nullable: true}}}
                        last_savepoint: {type: object, nullable: true, required: [id, path, time], properties: {id: {type: integer}, path: {type: string, nullable: true}, time: {type: integer, nullable: true}}}
                      additionalProperties: true
                  next: {type: string}
                additionalProperties: true
        default:
          description: An error. The status field identifies the cause.
          content:
            application/json:
              schema: {$ref: '#/components/schemas/Error'}
  /v1/leaders:
    get:
      summary: List the leader of each cluster
      parameters:
      - {name: limit, in: query, schema: {type: integer}, description: Maximum number of entries. The default is 500.}
      - {name: after, in: query, schema: {type: string}, description: The value of next from the previous page.}
      - {name: match, in: query, schema: {type: string}, description: Return only clusters whose namespace and name contain this text. A space matches the slash between them.}
      - {name: namespace, in: query, schema: {type: string}, description: Return only clusters in this namespace.}
      - {name: cluster, in: query, schema: {type: string}, description: Return only clusters with this ID.}
      responses:
        '200':
          description: Success. Any write is durable.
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
                        rest: {type: string, nullable: true, description: "The address of Flink's REST API and web UI, once the leader has published it."}
                      additionalProperties: true
                  next: {type: string}
                additionalProperties: true
        default:
          description: An error. The status field identifies the cause.
          content:
            application/json:
              schema: {$ref: '#/components/schemas/Error'}
  /v1/clusters/{ns}/{cluster}/observed:
    get:
      summary: Get an observed cluster and its jobs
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
          description: The recorded observations.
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
          description: An error. The status field identifies the cause.
          content:
            application/json:
              schema: {$ref: '#/components/schemas/Error'}
    delete:
      summary: Delete the history of an observed cluster, but no files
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
          description: Success. The write is durable.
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
          description: An error. The status field identifies the cause.
          content:
            application/json:
              schema: {$ref: '#/components/schemas/Error'}
  /v1/clusters/{ns}/{cluster}/jobs/{job}/observed:
    get:
      summary: Get an observed job and its latest checkpoints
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
      - {name: limit, in: query, schema: {type: integer}, description: Number of the newest checkpoints to return. The default is 500.}
      responses:
        '200':
          description: The recorded observations.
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
          description: An error. The status field identifies the cause.
          content:
            application/json:
              schema: {$ref: '#/components/schemas/Error'}
  /v1/observed:
    get:
      summary: List the clusters that are observed through Flink's REST API
      parameters:
      - {name: limit, in: query, schema: {type: integer}, description: Maximum number of entries. The default is 500.}
      - {name: after, in: query, schema: {type: string}, description: The value of next from the previous page.}
      - {name: match, in: query, schema: {type: string}, description: Return only clusters whose namespace and name contain this text. A space matches the slash between them.}
      - {name: namespace, in: query, schema: {type: string}, description: Return only clusters in this namespace.}
      - {name: cluster, in: query, schema: {type: string}, description: Return only clusters with this ID.}
      responses:
        '200':
          description: One page of clusters.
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
          description: An error. The status field identifies the cause.
          content:
            application/json:
              schema: {$ref: '#/components/schemas/Error'}
  /v1/gc:
    get:
      summary: Get the status of garbage collection
      parameters: []
      responses:
        '200':
          description: Success. Any write is durable.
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
                  records:
                    type: object
                    description: "The submission records that the daemon checks and writes. With gc.policy: off, it starts only when a JobManager depends on that."
                    required: [error, failing, listed, pending, working]
                    properties:
                      listed: {type: boolean, description: "The counts cover the daemon's jobs, as of a few seconds ago."}
                      working: {type: boolean, description: "The daemon is listing its jobs, or a check is due or running."}
                      pending: {type: integer, description: Jobs whose record is not checked yet.}
                      failing: {type: integer, description: Jobs whose record cannot be checked or written.}
                      error: {type: string, nullable: true, description: The cause for one of the failing jobs.}
                  scoped: {type: boolean, description: Present if the client can access only some clusters. Only totals then covers the whole installation.}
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
          description: An error. The status field identifies the cause.
          content:
            application/json:
              schema: {$ref: '#/components/schemas/Error'}
  /v1/znodes:
    get:
      summary: Read znodes of the ZooKeeper-compatible endpoint
      parameters:
      - {name: path, in: query, schema: {type: string}, description: The first znode. Without a query the tree is described.}
      - {name: limit, in: query, schema: {type: integer}, description: Maximum number of znodes. The default is 1.}
      - {name: siblings, in: query, schema: {type: boolean}, description: Continue with the following siblings.}
      responses:
        '200':
          description: The znode and its descendants, depth first. Empty if it does not exist.
          content:
            application/json:
              schema:
                type: object
                required: [znodes]
                properties:
                  znodes:
                    type: array
                    items:
                      type: object
                      required: [acl, changed_zxid, children, created_zxid, data, modified_ms, owner, path, version]
                      properties:
                        path: {type: string}
                        data: {type: string, format: byte}
                        acl: {type: string, format: byte}
                        version: {type: integer}
                        owner: {type: integer}
                        created_zxid: {type: integer}
                        changed_zxid: {type: integer}
                        modified_ms: {type: integer}
                        children: {type: array, nullable: true, items: {type: string}}
                        hides_children: {type: boolean}
                      additionalProperties: true
                  store_id: {type: string}
                  root: {type: string}
                  body_bytes_max: {type: integer}
                  operations_max: {type: integer}
                additionalProperties: true
        default:
          description: An error. The status field identifies the cause.
          content:
            application/json:
              schema: {$ref: '#/components/schemas/Error'}
    post:
      summary: Change znodes atomically
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              required: [operations]
              properties:
                operations:
                  type: array
                  items:
                    type: object
                    required: [op, path]
                    properties:
                      op: {type: string, enum: [create, delete, set, check]}
                      path: {type: string}
                      data: {type: string, format: byte}
                      acl: {type: string, format: byte}
                      version: {type: integer}
                    additionalProperties: false
              additionalProperties: false
      responses:
        '200':
          description: Success. The write is durable.
          content:
            application/json:
              schema:
                type: object
                required: [revision]
                properties:
                  revision: {type: integer}
                additionalProperties: true
        default:
          description: An error. The status field identifies the cause.
          content:
            application/json:
              schema: {$ref: '#/components/schemas/Error'}
  /v1/roots:
    get:
      summary: List everything that a job could be restored from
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
                        hidden: {type: boolean}
                        application: {type: string}
                        unverified: {type: boolean}
                        owner: {type: string}
                        lender: {type: string}
                        object: {type: string}
                        checkpoint: {type: integer}
                        has_checkpoint: {type: boolean}
                        started_ms: {type: integer}
                        run: {type: integer}
                        self_contained: {type: boolean}
                        ended_ms: {type: integer}
                      additionalProperties: true
                  gaps:
                    type: array
                    items:
                      type: object
                      required: [from_ms, until_ms]
                      properties:
                        from_ms: {type: integer}
                        until_ms: {type: integer}
                      additionalProperties: true
                  objects: {type: boolean}
                  yarn: {type: boolean}
                  store_id: {type: string}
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
  /v1/verify:
    post:
      summary: Schedule restorability checks of the jobs without a current result
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              properties:
                namespace: {type: string}
                max_age_ms: {type: integer}
                since_ms: {type: integer}
              additionalProperties: false
      responses:
        '200':
          description: The progress of the checks.
          content:
            application/json:
              schema:
                type: object
                required: [done, jobs, pending, since_ms]
                properties:
                  since_ms: {type: integer}
                  jobs: {type: integer}
                  pending: {type: integer}
                  done: {type: boolean}
                additionalProperties: true
        default:
          description: An error. The status field identifies the cause.
          content:
            application/json:
              schema: {$ref: '#/components/schemas/Error'}
  /v1/usage:
    get:
      summary: Show the storage usage and the retention of the measured directories
      parameters:
        - {name: directory, in: query, required: false, schema: {type: integer}}
        - {name: limit, in: query, required: false, schema: {type: integer}}
        - {name: after, in: query, required: false, schema: {type: string}}
      responses:
        '200':
          description: All directories, and one page of the contents of one of them. Both are empty for a client of only some clusters.
          content:
            application/json:
              schema:
                type: object
                required: [directories, entries]
                properties:
                  scoped: {type: boolean}
                  directories:
                    type: array
                    items:
                      type: object
                      required: [error, measurement, next_in_ms, retention, uri, working]
                      properties:
                        uri: {type: string}
                        working: {type: boolean}
                        next_in_ms: {type: integer}
                        error: {type: string, nullable: true}
                        measurement:
                          type: object
                          nullable: true
                          required: [at_ms, entries, not_checked, skipped, skipped_why, totals]
                          properties:
                            at_ms: {type: integer}
                            totals: {type: object}
                            entries: {type: integer}
                            skipped: {type: integer}
                            skipped_why: {type: string, nullable: true}
                            not_checked: {type: string, nullable: true}
                          additionalProperties: true
                        retention:
                          type: object
                          nullable: true
                          required: [error, keep, last_run, older_than_ms, savepoints_older_than_ms, waits_until_ms]
                          properties:
                            older_than_ms: {type: integer, nullable: true}
                            savepoints_older_than_ms: {type: integer, nullable: true}
                            keep: {type: integer}
                            waits_until_ms: {type: integer, nullable: true}
                            error: {type: string, nullable: true}
                            last_run: {type: object, nullable: true}
                          additionalProperties: true
                      additionalProperties: true
                  entries:
                    type: array
                    items: {type: object}
                  next: {type: string}
                additionalProperties: true
        default:
          description: An error. The status field identifies the cause.
          content:
            application/json:
              schema: {$ref: '#/components/schemas/Error'}
  /v1/verify/jobs:
    get:
      summary: List the unfinished jobs with the results of their restorability checks
      parameters:
        - {name: limit, in: query, required: false, schema: {type: integer}}
        - {name: after, in: query, required: false, schema: {type: string}}
      responses:
        '200':
          description: One page of jobs.
          content:
            application/json:
              schema:
                type: object
                required: [interval_ms, jobs]
                properties:
                  interval_ms: {type: integer}
                  jobs:
                    type: array
                    items:
                      type: object
                      required: [cluster, ha, id, name, namespace, recovery]
                      properties:
                        namespace: {type: string}
                        cluster: {type: string}
                        id: {type: string}
                        name: {type: string, nullable: true}
                        ha: {type: string}
                        recovery:
                          type: object
                          required: [checked_ms, checkpoint, last_restorable, reason, verdict]
                          properties:
                            verdict: {type: string, enum: [restorable, not restorable, not checked]}
                            reason: {type: string}
                            checked_ms: {type: integer}
                            checkpoint: {type: object, nullable: true}
                            last_restorable: {type: object, nullable: true}
                            blocked: {type: string}
                          additionalProperties: true
                      additionalProperties: true
                  next: {type: string}
                additionalProperties: true
        default:
          description: An error. The status field identifies the cause.
          content:
            application/json:
              schema: {$ref: '#/components/schemas/Error'}
  /v1/mirror/jobs:
    get:
      summary: List the mirrored jobs with their newest complete copies
      parameters:
        - {name: limit, in: query, required: false, schema: {type: integer}}
        - {name: after, in: query, required: false, schema: {type: string}}
      responses:
        '200':
          description: One page of jobs.
          content:
            application/json:
              schema:
                type: object
                required: [jobs, target]
                properties:
                  target: {type: string, nullable: true}
                  jobs:
                    type: array
                    items:
                      type: object
                      required: [cluster, copy, copying, error, ha, held, id, lag_ms, name, namespace, restore_points]
                      properties:
                        namespace: {type: string}
                        cluster: {type: string}
                        id: {type: string}
                        name: {type: string, nullable: true}
                        ha: {type: string}
                        copy:
                          type: object
                          nullable: true
                          required: [age_ms, checkpoint, completed_ms, path]
                          properties:
                            checkpoint: {type: integer}
                            completed_ms: {type: integer}
                            age_ms: {type: integer}
                            path: {type: string, nullable: true}
                          additionalProperties: true
                        restore_points: {type: integer}
                        lag_ms: {type: integer}
                        copying: {type: boolean}
                        held: {type: integer, nullable: true}
                        error: {type: string, nullable: true}
                      additionalProperties: true
                  next: {type: string}
                additionalProperties: true
        default:
          description: An error. The status field identifies the cause.
          content:
            application/json:
              schema: {$ref: '#/components/schemas/Error'}
  /v1/gc/jobs:
    get:
      summary: List the jobs that garbage collection tracks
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
          description: Success. Any write is durable.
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
          description: An error. The status field identifies the cause.
          content:
            application/json:
              schema: {$ref: '#/components/schemas/Error'}
  /v1/clusters/{ns}/{cluster}/jobs/{job}/gc:
    get:
      summary: Get the garbage collection status of a job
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
          description: Success. Any write is durable.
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
          description: An error. The status field identifies the cause.
          content:
            application/json:
              schema: {$ref: '#/components/schemas/Error'}
  /v1/clusters/{ns}/{cluster}/jobs/{job}/gc/plan:
    post:
      summary: Request a GC plan for a job's checkpoint directory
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
          description: Success. Any write is durable.
          content:
            application/json:
              schema:
                type: object
                required: [accepted]
                properties:
                  accepted: {type: boolean}
                additionalProperties: true
        default:
          description: An error. The status field identifies the cause.
          content:
            application/json:
              schema: {$ref: '#/components/schemas/Error'}
  /v1/clusters/{ns}/{cluster}/jobs/{job}/gc/run:
    post:
      summary: Request a sweep of a job's checkpoint directory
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
          description: Success. Any write is durable.
          content:
            application/json:
              schema:
                type: object
                required: [accepted]
                properties:
                  accepted: {type: boolean}
                additionalProperties: true
        default:
          description: An error. The status field identifies the cause.
          content:
            application/json:
              schema: {$ref: '#/components/schemas/Error'}
  /v1/clusters/{ns}/{cluster}/failsafe:
    put:
      summary: Close the records of earlier leaders, and set or clear the flag of failsafe mode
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
          description: Success. Any write is durable.
          content:
            application/json:
              schema:
                type: object
                required: [revision]
                properties:
                  revision: {type: integer}
                additionalProperties: true
        default:
          description: An error. The status field identifies the cause.
          content:
            application/json:
              schema: {$ref: '#/components/schemas/Error'}
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              required: [enabled, directory, lease_ms]
              properties:
                enabled: {type: boolean}
                directory: {type: string}
                lease_ms: {type: integer}
              additionalProperties: false
  /v1/clusters/{ns}/{cluster}/sessions/{sid}/resume:
    post:
      summary: Resume a leadership in failsafe mode whose session has expired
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
          description: Success. Any write is durable.
          content:
            application/json:
              schema:
                type: object
                required: [fence]
                properties:
                  fence: {type: integer}
                additionalProperties: true
        default:
          description: An error. The status field identifies the cause.
          content:
            application/json:
              schema: {$ref: '#/components/schemas/Error'}
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              required: [token, addresses, runs]
              properties:
                token: {type: integer}
                addresses: {type: object, additionalProperties: {type: string}}
                runs: {type: object, additionalProperties: {type: string}}
              additionalProperties: false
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
          description: Success. Any write is durable.
          content:
            application/json:
              schema:
                type: object
                required: [quarantine, revision]
                properties:
                  quarantine: {type: string, nullable: true}
                  trash: {type: string}
                  first: {type: boolean}
                  deleted_ms: {type: integer}
                  revision: {type: integer}
                additionalProperties: true
        default:
          description: An error. The status field identifies the cause.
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
                marker: {type: string, enum: [unchecked, present, missing]}
              additionalProperties: false
  /v1/clusters/{ns}/{cluster}/events:
    get:
      summary: List the failover history of a cluster, oldest first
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
          description: Success. Any write is durable.
          content:
            application/json:
              schema:
                type: object
                required: [dropped, events, not_recorded]
                properties:
                  dropped: {type: integer}
                  not_recorded: {type: string, nullable: true}
                  events:
                    type: array
                    items:
                      type: object
                      required: [down_ms, time_ms, type]
                      properties:
                        time_ms: {type: integer}
                        type: {type: string}
                        down_ms: {type: integer, nullable: true}
                        holder: {type: string}
                        reason: {type: string}
                        message: {type: string}
                        last_seen_ms: {type: integer, nullable: true}
                        leaderless_ms: {type: integer, nullable: true}
                        job: {type: string}
                        job_name: {type: string, nullable: true}
                        source: {type: string}
                        checkpoint: {type: integer, nullable: true}
                        path: {type: string, nullable: true}
                        skipped: {type: integer}
                      additionalProperties: true
                additionalProperties: true
        default:
          description: An error. The status field identifies the cause.
          content:
            application/json:
              schema: {$ref: '#/components/schemas/Error'}
  /v1/clusters/{ns}/{cluster}/quarantines:
    get:
      summary: List the quarantined data of a cluster's previous owners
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
          description: Success. Any write is durable.
          content:
            application/json:
              schema:
                type: object
                required: [quarantines]
                properties:
                  next_owner_until_ms: {type: integer}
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
                        in_trash: {type: boolean, description: A trash entry. Only JobManagers receive these items.}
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
          description: An error. The status field identifies the cause.
          content:
            application/json:
              schema: {$ref: '#/components/schemas/Error'}
  /v1/clusters/{ns}/{cluster}/quarantines/{id}/adopt:
    post:
      summary: Adopt quarantined data into the cluster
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
      - name: replace
        in: query
        required: false
        schema: {type: boolean}
      responses:
        '200':
          description: Success. Any write is durable.
          content:
            application/json:
              schema:
                type: object
                required: [adopted]
                properties:
                  adopted: {type: boolean}
                  next_owner_until_ms: {type: integer}
                  replaced: {type: string}
                  revoked: {type: boolean}
                  application: {type: boolean}
                additionalProperties: true
        default:
          description: An error. The status field identifies the cause.
          content:
            application/json:
              schema: {$ref: '#/components/schemas/Error'}
  /v1/clusters/{ns}/{cluster}/quarantines/{id}/discard:
    post:
      summary: Move quarantined data to the trash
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
          description: Success. Any write is durable.
          content:
            application/json:
              schema:
                type: object
                required: [trash]
                properties:
                  trash: {type: string}
                additionalProperties: true
        default:
          description: An error. The status field identifies the cause.
          content:
            application/json:
              schema: {$ref: '#/components/schemas/Error'}
  /v1/clusters/{ns}/{cluster}/deletion:
    get:
      summary: Get the plan to delete a cluster
      parameters:
      - {name: ns, in: path, required: true, schema: {type: string}}
      - {name: cluster, in: path, required: true, schema: {type: string}}
      responses:
        '200':
          description: The plan. Nothing is changed.
          content:
            application/json:
              schema:
                type: object
                required: [application, applications, jobs, keep_ms, observed, plan, quarantines, session]
                properties:
                  plan: {type: string}
                  session: {type: string, nullable: true}
                  jobs:
                    type: array
                    items:
                      type: object
                      required: [checkpoint, id, recovered]
                      properties:
                        id: {type: string}
                        name: {type: string, nullable: true}
                        recovered: {type: boolean}
                        from_backup: {type: boolean, description: Present if the job has no checkpoint and last ran on another store. It may have ended there.}
                        checkpoint:
                          type: object
                          nullable: true
                          properties:
                            id: {type: integer}
                            path: {type: string, nullable: true}
                            completed_ms: {type: integer}
                            from_backup: {type: boolean, description: Present if the checkpoint is from a restored backup. The job may have newer ones.}
                      additionalProperties: true
                  applications: {type: array, items: {type: string}}
                  quarantines: {type: array, items: {type: string}}
                  application: {type: boolean}
                  observed: {type: boolean}
                  keep_ms: {type: integer}
                  standby_ended_ms: {type: integer, description: When the last session ended that did not lead. 0 if none is recorded.}
                  elected_ms: {type: integer, description: When the last leader was elected. 0 if that is not recorded.}
                  elected: {type: string, description: The holder of that leader. Empty if it is not recorded.}
                  yarn: {type: object, description: The YARN application of the cluster.}
                  failsafe_leader: {type: boolean, description: The last leader may be running in failsafe mode without a session.}
                additionalProperties: true
        default:
          description: An error. The status field identifies the cause.
          content:
            application/json:
              schema: {$ref: '#/components/schemas/Error'}
    post:
      summary: Move a cluster to the trash
      parameters:
      - {name: ns, in: path, required: true, schema: {type: string}}
      - {name: cluster, in: path, required: true, schema: {type: string}}
      - {name: yarn_ended, in: query, required: false, schema: {type: boolean}}
      - {name: failsafe_ended, in: query, required: false, schema: {type: boolean}}
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              required: [plan]
              properties:
                plan: {type: string}
                files: {type: object, additionalProperties: true, description: A note of the client that is stored with the entry.}
                savepoints: {type: object, additionalProperties: true, description: 'By job ID, the path, id and completed_ms of an unreported savepoint.'}
              additionalProperties: false
      responses:
        '200':
          description: Success. Any write is durable.
          content:
            application/json:
              schema:
                type: object
                required: [trash]
                properties:
                  trash: {type: string}
                additionalProperties: true
        default:
          description: An error. The status field identifies the cause.
          content:
            application/json:
              schema: {$ref: '#/components/schemas/Error'}
  /v1/clusters/{ns}/{cluster}/jobs/{job}/deletion:
    get:
      summary: Get the plan to delete a job
      parameters:
      - {name: ns, in: path, required: true, schema: {type: string}}
      - {name: cluster, in: path, required: true, schema: {type: string}}
      - {name: job, in: path, required: true, schema: {type: string}}
      responses:
        '200':
          description: The plan. Nothing is changed.
          content:
            application/json:
              schema:
                type: object
                required: [application, applications, jobs, keep_ms, observed, plan, quarantines, session]
                properties:
                  plan: {type: string}
                  session: {type: string, nullable: true}
                  jobs:
                    type: array
                    items:
                      type: object
                      required: [checkpoint, id, recovered]
                      properties:
                        id: {type: string}
                        name: {type: string, nullable: true}
                        recovered: {type: boolean}
                        from_backup: {type: boolean, description: Present if the job has no checkpoint and last ran on another store. It may have ended there.}
                        checkpoint:
                          type: object
                          nullable: true
                          properties:
                            id: {type: integer}
                            path: {type: string, nullable: true}
                            completed_ms: {type: integer}
                            from_backup: {type: boolean, description: Present if the checkpoint is from a restored backup. The job may have newer ones.}
                      additionalProperties: true
                  applications: {type: array, items: {type: string}}
                  quarantines: {type: array, items: {type: string}}
                  application: {type: boolean}
                  observed: {type: boolean}
                  keep_ms: {type: integer}
                  standby_ended_ms: {type: integer, description: When the last session ended that did not lead. 0 if none is recorded.}
                  elected_ms: {type: integer, description: When the last leader was elected. 0 if that is not recorded.}
                  elected: {type: string, description: The holder of that leader. Empty if it is not recorded.}
                  yarn: {type: object, description: The YARN application of the cluster.}
                  failsafe_leader: {type: boolean, description: The last leader may be running in failsafe mode without a session.}
                additionalProperties: true
        default:
          description: An error. The status field identifies the cause.
          content:
            application/json:
              schema: {$ref: '#/components/schemas/Error'}
    post:
      summary: Move a job to the trash
      parameters:
      - {name: ns, in: path, required: true, schema: {type: string}}
      - {name: cluster, in: path, required: true, schema: {type: string}}
      - {name: job, in: path, required: true, schema: {type: string}}
      - {name: yarn_ended, in: query, required: false, schema: {type: boolean}}
      - {name: failsafe_ended, in: query, required: false, schema: {type: boolean}}
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              required: [plan]
              properties:
                plan: {type: string}
                files: {type: object, additionalProperties: true, description: A note of the client that is stored with the entry.}
                savepoints: {type: object, additionalProperties: true, description: 'By job ID, the path, id and completed_ms of an unreported savepoint.'}
              additionalProperties: false
      responses:
        '200':
          description: Success. Any write is durable.
          content:
            application/json:
              schema:
                type: object
                required: [trash]
                properties:
                  trash: {type: string}
                additionalProperties: true
        default:
          description: An error. The status field identifies the cause.
          content:
            application/json:
              schema: {$ref: '#/components/schemas/Error'}
  /v1/clusters/{ns}/{cluster}/applications/{id}/deletion:
    get:
      summary: Get the plan to delete an application
      parameters:
      - {name: ns, in: path, required: true, schema: {type: string}}
      - {name: cluster, in: path, required: true, schema: {type: string}}
      - {name: id, in: path, required: true, schema: {type: string}}
      responses:
        '200':
          description: The plan, with the same fields as for a job. Nothing is changed.
          content:
            application/json:
              schema:
                type: object
                required: [plan]
                properties:
                  plan: {type: string}
                additionalProperties: true
        default:
          description: An error. The status field identifies the cause.
          content:
            application/json:
              schema: {$ref: '#/components/schemas/Error'}
    post:
      summary: Move an application to the trash
      parameters:
      - {name: ns, in: path, required: true, schema: {type: string}}
      - {name: cluster, in: path, required: true, schema: {type: string}}
      - {name: id, in: path, required: true, schema: {type: string}}
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              required: [plan]
              properties:
                plan: {type: string}
      responses:
        '200':
          description: Success. Any write is durable.
          content:
            application/json:
              schema:
                type: object
                required: [trash]
                properties:
                  trash: {type: string}
                additionalProperties: true
        default:
          description: An error. The status field identifies the cause.
          content:
            application/json:
              schema: {$ref: '#/components/schemas/Error'}
  /v1/trash:
    get:
      summary: List the trash
      parameters:
      - {name: limit, in: query, schema: {type: integer}, description: Maximum number of entries. The default is 500.}
      - {name: after, in: query, schema: {type: string}, description: The value of next from the previous page.}
      responses:
        '200':
          description: Success. Any write is durable.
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
                        kind: {type: string, enum: [cluster, job, application, quarantine]}
                        application: {type: string}
                      additionalProperties: true
                  next: {type: string}
                additionalProperties: true
        default:
          description: An error. The status field identifies the cause.
          content:
            application/json:
              schema: {$ref: '#/components/schemas/Error'}
  /v1/trash/{id}/restore:
    get:
      summary: Check whether a trash entry can be restored
      parameters:
      - {name: id, in: path, required: true, schema: {type: string}}
      responses:
        '200':
          description: The entry can be restored. Nothing is changed.
          content:
            application/json:
              schema:
                type: object
                required: [job, kind, quarantined]
                properties:
                  kind: {type: string, enum: [cluster, job, application, quarantine]}
                  application: {type: string}
                  applications: {type: array, items: {type: object}, description: The unfinished applications.}
                  job: {type: string, nullable: true}
                  quarantined: {type: boolean}
                  namespace: {type: string}
                  cluster: {type: string}
                  storage_dir: {type: string}
                  files: {type: object, additionalProperties: true, description: The note of the deletion.}
                  jobs:
                    type: array
                    description: The unfinished jobs that have a graph.
                    items:
                      type: object
                      required: [checkpoints, id, quarantined]
                      properties:
                        id: {type: string}
                        quarantined: {type: string, nullable: true}
                        checkpoints:
                          type: array
                          items:
                            type: object
                            properties:
                              id: {type: integer}
                              pointer: {type: string, nullable: true}
                              completed_ms: {type: integer}
                              object: {type: string, description: The URI of the checkpoint object.}
                              quarantined: {type: string, nullable: true}
                additionalProperties: true
        default:
          description: An error. The status field identifies the cause.
          content:
            application/json:
              schema: {$ref: '#/components/schemas/Error'}
    post:
      summary: Restore a trash entry
      parameters:
      - name: id
        in: path
        required: true
        schema: {type: string}
      responses:
        '200':
          description: Success. Any write is durable.
          content:
            application/json:
              schema:
                type: object
                required: [restored]
                properties:
                  restored: {type: boolean}
                  kind: {type: string, enum: [cluster, job, application, quarantine]}
                  application: {type: string}
                  applications: {type: array, items: {type: object}, description: The unfinished applications.}
                  quarantined: {type: boolean}
                  namespace: {type: string}
                  cluster: {type: string}
                  storage_dir: {type: string}
                  files: {type: object, additionalProperties: true, description: The note of the deletion.}
                  jobs:
                    type: array
                    description: The unfinished jobs that have a graph.
                    items:
                      type: object
                      required: [checkpoints, id, quarantined]
                      properties:
                        id: {type: string}
                        quarantined: {type: string, nullable: true}
                        checkpoints:
                          type: array
                          items:
                            type: object
                            properties:
                              id: {type: integer}
                              pointer: {type: string, nullable: true}
                              completed_ms: {type: integer}
                              object: {type: string, description: The URI of the checkpoint object.}
                              quarantined: {type: string, nullable: true}
                  job: {type: string, nullable: true}
                additionalProperties: true
        default:
          description: An error. The status field identifies the cause.
          content:
            application/json:
              schema: {$ref: '#/components/schemas/Error'}
  /v1/audit:
    get:
      summary: Get the audit trail of administrative actions
      parameters:
      - {name: limit, in: query, schema: {type: integer}, description: Maximum number of entries. The default is 500.}
      - {name: after, in: query, schema: {type: string}, description: The value of next from the previous page.}
      - {name: newest, in: query, schema: {type: integer}, description: Start this many entries before the end.}
      responses:
        '200':
          description: The latest 10,000 entries, oldest first.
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
          description: An error. The status field identifies the cause.
          content:
            application/json:
              schema: {$ref: '#/components/schemas/Error'}
  /v1/orphans:
    get:
      summary: Get this replica's latest orphan scan of Flink clusters that do not use Holdfast
      parameters:
      - {name: limit, in: query, schema: {type: integer}, description: 'Maximum number of clusters, the orphaned ones first. By default, all clusters are returned.'}
      responses:
        '200':
          description: All clusters that the scan found, with their verdicts.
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
                  counts:
                    type: object
                    required: [clusters, orphaned, unknown]
                    properties:
                      clusters: {type: integer}
                      orphaned: {type: integer}
                      unknown: {type: integer}
                    additionalProperties: true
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
                        results_not_checked: {type: string, description: 'Why the configured job result store was not read. Absent otherwise.'}
                        files_read_ms: {type: integer, description: 'When a scan last read the files of the cluster; 0 if none has since the cluster changed.'}
                        reasons: {type: array, items: {type: object, additionalProperties: true}}
                        jobs: {type: array, items: {type: object, additionalProperties: true}}
                        objects: {type: array, items: {type: string}}
                      additionalProperties: true
                  pairs: {type: array, items: {type: string}}
                additionalProperties: true
        default:
          description: An error. The status field identifies the cause.
          content:
            application/json:
              schema: {$ref: '#/components/schemas/Error'}
  /v1/alerts:
    get:
      summary: List this replica's current alerts and the status of its notifications
      parameters: []
      responses:
        '200':
          description: All alerts, including those for which no notification was sent.
          content:
            application/json:
              schema:
                type: object
                required: [alerts, channels, dropped, enabled, leads, noted, replica]
                properties:
                  enabled: {type: boolean}
                  noted: {type: boolean, description: Whether the record of sent notifications is saved in the metadata store.}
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
          description: An error. The status field identifies the cause.
          content:
            application/json:
              schema: {$ref: '#/components/schemas/Error'}
  /v1/alerts/test:
    post:
      summary: Send a test notification
      parameters:
        - {name: channel, in: query, required: false, schema: {type: string}}
      responses:
        '200':
          description: The outcome for each channel.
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
          description: An error. The status field identifies the cause.
          content:
            application/json:
              schema: {$ref: '#/components/schemas/Error'}
  /admission:
    post:
      summary: Handle a Kubernetes admission review
      parameters:
      - {name: timeout, in: query, schema: {type: string}, description: "The time within which to respond, as the API server sets it. The default is 10s, and the maximum 30s."}
      requestBody:
        required: true
        content:
          application/json:
            schema: {type: object, description: An AdmissionReview of admission.k8s.io/v1., additionalProperties: true}
      responses:
        '200':
          description: An AdmissionReview with the response.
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
          description: An error. The status field identifies the cause.
          content:
            application/json:
              schema: {$ref: '#/components/schemas/Error'}
  /:
    get:
      summary: Get the HTML of the status page
      parameters: []
      responses:
        '200':
          description: The file.
          headers:
            ETag: {schema: {type: string}}
            Content-Security-Policy: {schema: {type: string}}
          content:
            text/html:
              schema: {type: string}
        '304':
          description: The ETag matches If-None-Match.
        default:
          description: An error. The status field identifies the cause.
          content:
            application/json:
              schema: {$ref: '#/components/schemas/Error'}
  /ui/app.js:
    get:
      summary: Get the script of the status page
      parameters: []
      responses:
        '200':
          description: The file.
          headers:
            ETag: {schema: {type: string}}
            Content-Security-Policy: {schema: {type: string}}
          content:
            text/javascript:
              schema: {type: string}
        '304':
          description: The ETag matches If-None-Match.
        default:
          description: An error. The status field identifies the cause.
          content:
            application/json:
              schema: {$ref: '#/components/schemas/Error'}
  /ui/style.css:
    get:
      summary: Get the style sheet of the status page
      parameters: []
      responses:
        '200':
          description: The file.
          headers:
            ETag: {schema: {type: string}}
            Content-Security-Policy: {schema: {type: string}}
          content:
            text/css:
              schema: {type: string}
        '304':
          description: The ETag matches If-None-Match.
        default:
          description: An error. The status field identifies the cause.
          content:
            application/json:
              schema: {$ref: '#/components/schemas/Error'}
  /ui/icon.svg:
    get:
      summary: Get the icon of the status page
      parameters: []
      responses:
        '200':
          description: The file.
          headers:
            ETag: {schema: {type: string}}
            Content-Security-Policy: {schema: {type: string}}
          content:
            image/svg+xml:
              schema: {type: string}
        '304':
          description: The ETag matches If-None-Match.
        default:
          description: An error. The status field identifies the cause.
          content:
            application/json:
              schema: {$ref: '#/components/schemas/Error'}
  /v1/status:
    get:
      summary: Get the status of this replica
      parameters: []
      responses:
        '200':
          description: Success. Any write is durable.
          content:
            application/json:
              schema:
                type: object
                required: [address, clusters, election, epoch, leads_since_ms, name, now_ms, revision, sessions, state, store, version]
                properties:
                  name: {type: string}
                  address: {type: string}
                  leads_since_ms: {type: integer, description: 0 if this replica is not the leader.}
                  now_ms: {type: integer}
                  version: {type: string}
                  version_suffix: {type: string, description: '"+dev" in a build between two releases, otherwise empty'}
                  commit: {type: string, description: 'the commit of the build: 12 hex digits, with "-dirty" if files were modified, or "unknown"'}
                  state: {type: string}
                  leader: {type: string, nullable: true}
                  leader_ip: {type: string, description: Present if the leader has published its IP address.}
                  epoch: {type: integer}
                  revision: {type: integer}
                  started_ms: {type: integer}
                  store: {type: string}
                  store_id: {type: string}
                  scoped: {type: boolean, description: Present if the client can access only some clusters. The field clusters then counts only those.}
                  store_made_ms: {type: integer, description: When the metadata store was created.}
                  store_error: {type: string, nullable: true, description: The error of the last failed request to the metadata store.}
                  election: {type: string}
                  sessions: {type: integer}
                  streams: {type: integer}
                  connections: {type: integer}
                  clusters: {type: integer}
                  entries: {type: integer}
                  bytes: {type: integer}
                  probes:
                    type: object
                    description: Connected JobManagers, by whether this replica can probe their port. Absent if session.proof-of-death is false.
                    properties:
                      reachable: {type: integer}
                      unreachable: {type: integer}
                  door:
                    type: object
                    description: The number of ZooKeeper clients, and of sessions that were ended because their client crashed. Present if door.listen is set.
                    properties:
                      clients: {type: integer}
                      sessions_ended: {type: integer}
                additionalProperties: true
        default:
          description: An error. The status field identifies the cause.
          content:
            application/json:
              schema: {$ref: '#/components/schemas/Error'}
  /v1/step-down:
    post:
      summary: Hand over the leadership to a standby
      parameters: []
      responses:
        '200':
          description: The replica accepts no more requests, and hands over when its pending writes are durable.
          content:
            application/json:
              schema:
                type: object
                required: [stepping_down]
                properties:
                  stepping_down: {type: boolean}
                additionalProperties: true
        default:
          description: An error. The status field identifies the cause.
          content:
            application/json:
              schema: {$ref: '#/components/schemas/Error'}
  /v1/backup:
    post:
      summary: Download a consistent backup of the metadata store
      parameters: []
      responses:
        '200':
          description: A backup (docs/internals/storage-format.md). It is complete only if it ends with its hash.
          content:
            application/octet-stream:
              schema: {type: string, format: binary}
        default:
          description: An error. No backup is sent, and the status field identifies the cause.
          content:
            application/json:
              schema: {$ref: '#/components/schemas/Error'}
  /healthz:
    get:
      summary: Check liveness, and report readiness in the ready field
      parameters:
      - name: ready
        in: query
        required: false
        schema: {type: string}
      responses:
        '200':
          description: Success. Any write is durable.
          content:
            application/json:
              schema:
                type: object
                required: [status]
                properties:
                  status: {type: string}
                additionalProperties: true
        default:
          description: An error. The status field identifies the cause.
          content:
            application/json:
              schema: {$ref: '#/components/schemas/Error'}
  /readyz:
    get:
      summary: Check readiness
      parameters: []
      responses:
        '200':
          description: Success. Any write is durable.
          content:
            application/json:
              schema:
                type: object
                required: [status]
                properties:
                  status: {type: string}
                additionalProperties: true
        default:
          description: An error. The status field identifies the cause.
          content:
            application/json:
              schema: {$ref: '#/components/schemas/Error'}
  /metrics:
    get:
      summary: Get metrics in the Prometheus text format
      parameters: []
      responses:
        '200':
          description: Success. Any write is durable.
          content:
            text/plain:
              schema: {type: string}
        default:
          description: An error. The status field identifies the cause.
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
        leader_ip: {type: string}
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
