FROM golang:1.26-trixie
WORKDIR /app
COPY go.* *.go ./
RUN go build -o server . && go build -o client client.go
ENV HOST=0.0.0.0
CMD ["./server"]
