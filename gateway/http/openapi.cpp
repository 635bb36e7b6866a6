#include "gateway/http/openapi.hpp"

namespace crema::gateway::http {

const std::string_view openapi_text = R"json({
  "openapi": "3.0.3",
  "info": {
    "title": "crema",
    "version": "1",
    "description": "Buckets of keys and values, and the state of the node that is asked. Any node answers for any key. Keys in paths are percent-encoded; a slash may stay as it is.",
    "license": {"name": "Apache-2.0"}
  },
  "paths": {
    "/": {
      "get": {
        "summary": "A page for people: what the cluster does, and what is wrong",
        "responses": {"200": {"description": "Here it is", "content": {"text/html": {"schema": {"type": "string"}}}}}
      }
    },
    "/health": {
      "get": {
        "summary": "Can this node serve requests?",
        "responses": {
          "200": {"description": "Here it is", "content": {"text/plain": {"schema": {"type": "string"}}}},
          "503": {
            "description": "Not now; the text says why",
            "content": {"text/plain": {"schema": {"type": "string"}}}
          }
        }
      }
    },
    "/ready": {
      "get": {
        "summary": "The same, for load balancers",
        "parameters": [{"name": "bucket", "in": "query", "description": "Can it serve this bucket? A name or a db",
                        "schema": {"type": "string"}}],
        "responses": {
          "200": {"description": "Here it is", "content": {"text/plain": {"schema": {"type": "string"}}}},
          "503": {
            "description": "Not now; the text says why",
            "content": {"text/plain": {"schema": {"type": "string"}}}
          }
        }
      }
    },
    "/live": {
      "get": {
        "summary": "Do all threads that serve requests answer?",
        "responses": {
          "200": {"description": "Here it is", "content": {"text/plain": {"schema": {"type": "string"}}}},
          "503": {"description": "One is stuck", "content": {"text/plain": {"schema": {"type": "string"}}}}
        }
      }
    },
    "/status": {
      "get": {
        "summary": "The node's status",
        "responses": {
          "200": {"description": "Here it is", "content": {"application/json": {"schema": {"type": "object"}}}},
          "503": {
            "description": "The status timed out",
            "content": {"application/json": {"schema": {"type": "object"}}}
          }
        }
      }
    },
    "/topology": {
      "get": {
        "summary": "Members, owners by partition, and the change that is under way, as KV.TOPOLOGY SHOW tells them",
        "responses": {
          "200": {"description": "Here it is", "content": {"application/json": {"schema": {"type": "object"}}}},
          "403": {"$ref": "#/components/responses/Forbidden"},
          "504": {"$ref": "#/components/responses/Timeout"}
        }
      }
    },
    "/slow": {
      "get": {
        "summary": "Requests that took long or failed, newest first, as SLOWLOG GET and KV.TRACE LAST tell them",
        "responses": {
          "200": {"description": "Here it is", "content": {"application/json": {"schema": {"type": "object"}}}},
          "403": {"$ref": "#/components/responses/Forbidden"}
        }
      }
    },
    "/metrics": {
      "get": {
        "summary": "Metrics for Prometheus",
        "responses": {"200": {"description": "Here it is", "content": {"text/plain": {"schema": {"type": "string"}}}}}
      }
    },
    "/openapi.json": {
      "get": {
        "summary": "This document",
        "responses": {"200": {"description": "Here it is", "content": {"application/json": {"schema": {"type": "object"}}}}}
      }
    },
    "/buckets": {
      "get": {
        "summary": "The buckets there are",
        "responses": {
          "200": {
            "description": "name, db, mode and numbers of each",
            "content": {"application/json": {"schema": {"type": "object"}}}
          },
          "403": {"$ref": "#/components/responses/Forbidden"},
          "503": {"$ref": "#/components/responses/Unavailable"}
        }
      }
    },
    "/buckets/{bucket}/keys": {
      "parameters": [{"$ref": "#/components/parameters/bucket"}],
      "get": {
        "summary": "List keys, in pieces as they are found",
        "parameters": [
          {
            "name": "match",
            "in": "query",
            "description": "A pattern as in Redis: * ? [a-z]",
            "schema": {"type": "string"}
          },
          {
            "name": "limit",
            "in": "query",
            "description": "At most about so many keys",
            "schema": {"type": "integer", "minimum": 1}
          },
          {
            "name": "cursor",
            "in": "query",
            "description": "Go on where another listing ended",
            "schema": {"type": "string"}
          },
          {
            "name": "group",
            "in": "query",
            "description": "Only the partitions of this replica group",
            "schema": {"type": "string"}
          },
          {
            "name": "reachable",
            "in": "query",
            "description": "Leave out the partitions that cannot be listed now",
            "schema": {"type": "boolean"}
          },
          {"$ref": "#/components/parameters/session"}
        ],
        "responses": {
          "200": {
            "description": "keys: text, or {\"key_base64\": …}; next: the cursor to go on with, or null; left_out: with group or reachable; error: if the listing broke off; session: in a causal bucket",
            "content": {"application/json": {"schema": {"$ref": "#/components/schemas/Listing"}}}
          },
          "400": {"$ref": "#/components/responses/BadRequest"},
          "403": {"$ref": "#/components/responses/Forbidden"},
          "404": {"$ref": "#/components/responses/NotFound"},
          "500": {"$ref": "#/components/responses/Failed"},
          "503": {"$ref": "#/components/responses/Unavailable"},
          "504": {"$ref": "#/components/responses/Timeout"}
        }
      },
      "post": {
        "summary": "Many operations, each on a key of its own and by itself",
        "parameters": [{"$ref": "#/components/parameters/session"}],
        "requestBody": {
          "required": true,
          "content": {
            "application/json": {
              "schema": {"type": "array", "maxItems": 10000, "items": {"$ref": "#/components/schemas/Operation"}}
            }
          }
        },
        "responses": {
          "200": {
            "description": "results in the order of the operations, each with a status as if it had been asked alone",
            "headers": {"Crema-Session": {"$ref": "#/components/headers/Session"}},
            "content": {
              "application/json": {
                "schema": {"type": "object", "properties": {"results": {"type": "array", "items": {"type": "object"}}}}
              }
            }
          },
          "400": {"$ref": "#/components/responses/BadRequest"},
          "403": {"$ref": "#/components/responses/Forbidden"},
          "404": {"$ref": "#/components/responses/NotFound"},
          "413": {"$ref": "#/components/responses/TooBig"},
          "500": {"$ref": "#/components/responses/Failed"},
          "503": {"$ref": "#/components/responses/Unavailable"},
          "504": {"$ref": "#/components/responses/Timeout"},
          "415": {"$ref": "#/components/responses/WrongType"}
        }
      }
    },
    "/buckets/{bucket}/keys/{key}": {
      "parameters": [
        {"$ref": "#/components/parameters/bucket"},
        {"name": "key", "in": "path", "required": true, "schema": {"type": "string"}},
        {"$ref": "#/components/parameters/session"}
      ],
      "get": {
        "summary": "Read a value",
        "parameters": [
          {"$ref": "#/components/parameters/r"},
          {"$ref": "#/components/parameters/pr"},
          {"name": "If-None-Match", "in": "header", "schema": {"type": "string"}}
        ],
        "responses": {
          "200": {
            "description": "The value",
            "headers": {
              "ETag": {"$ref": "#/components/headers/ETag"},
              "Crema-Session": {"$ref": "#/components/headers/Session"},
              "Crema-TTL-Ms": {"description": "What is left until it expires", "schema": {"type": "integer"}}
            },
            "content": {"application/octet-stream": {"schema": {"type": "string", "format": "binary"}}}
          },
          "300": {
            "description": "Several values that were written concurrently, newest first",
            "headers": {
              "ETag": {"$ref": "#/components/headers/ETag"},
              "Crema-Session": {"$ref": "#/components/headers/Session"}
            },
            "content": {
              "application/json": {"schema": {"$ref": "#/components/schemas/Siblings"}},
              "multipart/mixed": {"schema": {"type": "string", "format": "binary"}}
            }
          },
          "304": {
            "description": "The value is the one of If-None-Match",
            "headers": {
              "ETag": {"$ref": "#/components/headers/ETag"},
              "Crema-Session": {"$ref": "#/components/headers/Session"}
            }
          },
          "400": {"$ref": "#/components/responses/BadRequest"},
          "403": {"$ref": "#/components/responses/Forbidden"},
          "404": {"$ref": "#/components/responses/NotFound"},
          "413": {"$ref": "#/components/responses/TooBig"},
          "500": {"$ref": "#/components/responses/Failed"},
          "503": {"$ref": "#/components/responses/Unavailable"},
          "504": {"$ref": "#/components/responses/Timeout"}
        }
      },
      "put": {
        "summary": "Write a value",
        "parameters": [
          {"$ref": "#/components/parameters/w"},
          {"$ref": "#/components/parameters/pw"},
          {
            "name": "ttl",
            "in": "query",
            "description": "It expires after so many seconds",
            "schema": {"type": "integer", "minimum": 1}
          },
          {
            "name": "ttl_ms",
            "in": "query",
            "description": "The same in milliseconds",
            "schema": {"type": "integer", "minimum": 1}
          },
          {"$ref": "#/components/parameters/ifMatch"},
          {
            "name": "If-None-Match",
            "in": "header",
            "description": "*: only if there is no value. In strong buckets",
            "schema": {"type": "string", "enum": ["*"]}
          }
        ],
        "requestBody": {
          "required": true,
          "content": {
            "application/octet-stream": {"schema": {"type": "string", "format": "binary", "maxLength": 16777216}}
          }
        },
        "responses": {
          "204": {
            "description": "Done",
            "headers": {
              "ETag": {"$ref": "#/components/headers/ETag"},
              "Crema-Session": {"$ref": "#/components/headers/Session"}
            }
          },
          "400": {"$ref": "#/components/responses/BadRequest"},
          "403": {"$ref": "#/components/responses/Forbidden"},
          "404": {"$ref": "#/components/responses/NotFound"},
          "413": {"$ref": "#/components/responses/TooBig"},
          "500": {"$ref": "#/components/responses/Failed"},
          "503": {"$ref": "#/components/responses/Unavailable"},
          "504": {"$ref": "#/components/responses/Timeout"},
          "409": {"$ref": "#/components/responses/Conflict"},
          "412": {"$ref": "#/components/responses/Changed"}
        }
      },
      "delete": {
        "summary": "Delete a value",
        "parameters": [
          {"$ref": "#/components/parameters/w"},
          {"$ref": "#/components/parameters/pw"},
          {"$ref": "#/components/parameters/ifMatch"}
        ],
        "responses": {
          "204": {
            "description": "There is none any more",
            "headers": {"Crema-Session": {"$ref": "#/components/headers/Session"}}
          },
          "400": {"$ref": "#/components/responses/BadRequest"},
          "403": {"$ref": "#/components/responses/Forbidden"},
          "404": {"$ref": "#/components/responses/NotFound"},
          "413": {"$ref": "#/components/responses/TooBig"},
          "500": {"$ref": "#/components/responses/Failed"},
          "503": {"$ref": "#/components/responses/Unavailable"},
          "504": {"$ref": "#/components/responses/Timeout"},
          "409": {"$ref": "#/components/responses/Conflict"},
          "412": {"$ref": "#/components/responses/Changed"}
        }
      }
    }
  },
  "components": {
    "headers": {
      "ETag": {"description": "Names the value, for If-Match and If-None-Match", "schema": {"type": "string"}},
      "Session": {
        "description": "What the client has seen in causal buckets; send it with the next request",
        "schema": {"type": "string"}
      }
    },
    "parameters": {
      "bucket": {"name": "bucket", "in": "path", "required": true, "schema": {"type": "string"}},
      "session": {
        "name": "Crema-Session",
        "in": "header",
        "description": "What the client has seen in causal buckets, as the last response told it",
        "schema": {"type": "string"}
      },
      "ifMatch": {
        "name": "If-Match",
        "in": "header",
        "description": "Strong buckets: only if the value is still this one (*: any). Buckets with siblings: replace what was read",
        "schema": {"type": "string"}
      },
      "r": {
        "name": "r",
        "in": "query",
        "description": "How many nodes must answer (not in strong buckets): one, quorum, all or a number",
        "schema": {"type": "string"}
      },
      "pr": {
        "name": "pr",
        "in": "query",
        "description": "How many owners must answer (not in strong buckets): one, quorum, all or a number",
        "schema": {"type": "string"}
      },
      "w": {
        "name": "w",
        "in": "query",
        "description": "How many nodes must have it (not in strong buckets): one, quorum, all or a number",
        "schema": {"type": "string"}
      },
      "pw": {
        "name": "pw",
        "in": "query",
        "description": "How many owners must have it (not in strong buckets): one, quorum, all or a number",
        "schema": {"type": "string"}
      }
    },
    "responses": {
      "BadRequest": {
        "description": "The request is wrong",
        "content": {"application/json": {"schema": {"$ref": "#/components/schemas/Problem"}}}
      },
      "Forbidden": {
        "description": "Asked by a foreign web page, or under an unknown name",
        "content": {"application/json": {"schema": {"$ref": "#/components/schemas/Problem"}}}
      },
      "NotFound": {
        "description": "No such bucket, key or value",
        "content": {"application/json": {"schema": {"$ref": "#/components/schemas/Problem"}}}
      },
      "Conflict": {
        "description": "The bucket cannot do that",
        "content": {"application/json": {"schema": {"$ref": "#/components/schemas/Problem"}}}
      },
      "Changed": {
        "description": "The value is not the one that the condition names",
        "content": {"application/json": {"schema": {"$ref": "#/components/schemas/Problem"}}}
      },
      "TooBig": {
        "description": "More than allowed",
        "content": {"application/json": {"schema": {"$ref": "#/components/schemas/Problem"}}}
      },
      "WrongType": {
        "description": "The body is to be JSON",
        "content": {"application/json": {"schema": {"$ref": "#/components/schemas/Problem"}}}
      },
      "Failed": {
        "description": "The node has a fault",
        "content": {"application/json": {"schema": {"$ref": "#/components/schemas/Problem"}}}
      },
      "Unavailable": {
        "description": "Not now: too few nodes, or too much to do",
        "content": {"application/json": {"schema": {"$ref": "#/components/schemas/Problem"}}}
      },
      "Timeout": {
        "description": "No answer in time; a write may have happened",
        "content": {"application/json": {"schema": {"$ref": "#/components/schemas/Problem"}}}
      }
    },
    "schemas": {
      "Problem": {
        "type": "object",
        "required": ["code", "message", "cure"],
        "properties": {"code": {"type": "string"}, "message": {"type": "string"}, "cure": {"type": "string"}}
      },
      "Operation": {
        "type": "object",
        "required": ["op"],
        "properties": {
          "op": {"type": "string", "enum": ["get", "put", "delete"]},
          "key": {"type": "string"},
          "key_base64": {"type": "string"},
          "value": {"type": "string"},
          "value_base64": {"type": "string"},
          "ttl_ms": {"type": "integer", "minimum": 1},
          "if_match": {"type": "string"}
        }
      },
      "Siblings": {
        "type": "object",
        "properties": {
          "siblings": {
            "type": "array",
            "items": {"type": "object", "properties": {"value": {"type": "string"}, "value_base64": {"type": "string"}}}
          }
        }
      },
      "Listing": {
        "type": "object",
        "properties": {
          "keys": {"type": "array", "items": {}},
          "next": {"type": "string", "nullable": true},
          "left_out": {
            "type": "array",
            "items": {"type": "object", "properties": {"partition": {"type": "integer"}, "why": {"type": "string"}}}
          },
          "error": {"$ref": "#/components/schemas/Problem"},
          "session": {"type": "string"}
        }
      }
    }
  }
}
)json";

} // namespace crema::gateway::http
